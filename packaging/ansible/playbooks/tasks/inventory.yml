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

- name: Require Debian's family
  ansible.builtin.assert:
    that: zk_others | length == 0
    fail_msg: This collection supports only Debian's family, and not the .rpm. There is no dpkg on {{ zk_others | join(', ') }}.
    quiet: true
  vars:
    zk_others: "{{ zk_seen | rejectattr('debian') | map(attribute='host') | list }}"
  run_once: true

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
    fail_msg: Remove the setting data from cluster.toml, and mount the data's disk at /var/lib/zabkeeper.
    quiet: true
  vars:
    zk_data_line: ^\s*data\s*=\s*["'](.*?)/?["']
