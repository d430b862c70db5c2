- name: Refuse to leave an old server running
  vars:
    zk_known: "{{ zk_rows | selectattr('host', 'in', ansible_play_hosts) | map(attribute='clients') | list }}"
    zk_alive: "{{ zk_seen | map(attribute='members') | flatten | rejectattr('member', 'eq', 'no') | rejectattr('role', 'eq', 'down') | list }}"
    zk_others: "{{ zk_alive | map(attribute='clients') | difference(zk_known) }}"
  ansible.builtin.assert:
    that: zk_others | length == 0
    fail_msg: >-
      Nothing was changed, because this playbook cannot stop the old server at {{ zk_others | join(', ') }}.
      Add it to the inventory, or stop it for good.
    quiet: true
  run_once: true

- name: Check the files
  ansible.builtin.include_tasks: check.yml
  vars:
    zk_recovers: true
  when: not zk.absent

- name: Check the source
  ansible.builtin.command:
    argv: "{{ ['sh', '-s', 'check', zk_saved, zabkeeper_id | string, zk_source[2]] + zk_restore_flags }}"
    stdin: "{{ lookup('ansible.builtin.file', 'restore.sh') }}"
  check_mode: false
  changed_when: false
  when: inventory_hostname == zk_source[0]

- name: Stop every old server
  ansible.builtin.import_tasks: stop.yml

- name: Prepare the servers of the new cluster
  when: not zk.absent
  block:
    - name: Set the data aside
      ansible.builtin.command:
        argv: [sh, -s, "{{ zk_saved }}"]
        stdin: "{{ lookup('ansible.builtin.file', 'set-aside.sh') }}"
        creates: /var/lib/zabkeeper/{{ zk_saved }}

    - name: Install the package
      ansible.builtin.import_tasks: package.yml
      when: zk_plan.package_due

    - name: Install the files
      ansible.builtin.include_tasks: files.yml
      when: zk_changed | length > 0

- name: Restore into one data directory
  ansible.builtin.command:
    argv: "{{ ['sh', '-s', 'restore', zk_saved, zabkeeper_id | string, zk_source[2]] + zk_restore_flags }}"
    stdin: "{{ lookup('ansible.builtin.file', 'restore.sh') }}"
  changed_when: true
  when: inventory_hostname == zk_source[0]
