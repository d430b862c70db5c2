# Finds the members of the cluster, and refuses an inventory with mistakes.
- name: Find the members
  vars:
    zk_all: "{{ ansible_play_hosts | map('extract', hostvars, 'zk') | list }}"
    zk_answers: "{{ zk_all | selectattr('answers') | rejectattr('absent') | list }}"
    # A server that knows a leader has the present list.
    zk_led: "{{ zk_answers | subelements('members') | selectattr('1.role', 'eq', 'leader') | map('first') | list }}"
    zk_best: "{{ (zk_led + zk_answers) | first | default({'host': '', 'members': []}) }}"
  ansible.builtin.set_fact:
    zk_seen: "{{ zk_all }}"
    zk_contact: "{{ zk_best.host }}"
    zk_members: "{{ zk_best.members | rejectattr('member', 'eq', 'no') | list }}"
  run_once: true

- name: Require a number for each host
  ansible.builtin.assert:
    that: zk_rows | map(attribute='number') | select('gt', 0) | unique | list | length == zk_rows | length
    fail_msg: Each host of the group zabkeeper needs a zabkeeper_id that no other host has.
    quiet: true
  run_once: true

- name: Require the cluster's folder
  ansible.builtin.assert:
    that: (zk_folder ~ '/cluster.toml') is file
    fail_msg: "{{ zk_folder }} has no cluster.toml. With -i, name the inventory file in the cluster's folder, or set zabkeeper_folder."
    quiet: true

# The package would restart all those servers at once.
- name: Refuse to set up a server beside a migrated one
  ansible.builtin.assert:
    that: zk.absent or zk.cluster != '' or zk.saved | length > 0 or zk.migrated | length == 0
    fail_msg: >-
      Nothing was changed, because {{ inventory_hostname }} runs zabkeeper in ZooKeeper's place, as {{ zk.migrated | join(', ') }}.
      This collection does not manage migrated clusters. For a new cluster, choose other machines.
    quiet: true

# A server that already has data is left alone, because its operator may have arranged that in another way.
- name: Require names at which other machines reach the new servers
  ansible.builtin.assert:
    that: zk.absent or zk.cluster != '' or not zk.name_is_loopback
    fail_msg: >-
      On {{ inventory_hostname }}, the name {{ zk_me.line.split()[1] }} is a loopback address, so no other machine could reach the server.
      Give that name the machine's real address in its /etc/hosts, or put that address into zabkeeper_address.
    quiet: true

- name: Require the usual data directory
  ansible.builtin.assert:
    that: zk_settings | regex_findall(zk_data_line, multiline=true) | difference(['/var/lib/zabkeeper']) | length == 0
    fail_msg: >-
      The collection needs the data in /var/lib/zabkeeper, but cluster.toml names another directory. If the servers have data there,
      first mount it at /var/lib/zabkeeper too, or they would start empty. Then remove the setting data.
    quiet: true
  vars:
    zk_data_line: ^\s*data\s*=\s*["'](.*?)/?["']
