- name: Refuse to leave an old server running
  vars:
    zk_known: "{{ zk_rows | selectattr('host', 'in', ansible_play_hosts) | map(attribute='clients') | list }}"
    zk_alive: "{{ zk_seen | map(attribute='members') | flatten | rejectattr('member', 'eq', 'no') | rejectattr('role', 'eq', 'down') | list }}"
    zk_others: "{{ zk_alive | map(attribute='clients') | difference(zk_known) }}"
  ansible.builtin.assert:
    that: zk_others | length == 0
    fail_msg: >-
      Nothing was changed, because this playbook cannot stop the old server at {{ zk_others | join(', ') }}.
      It runs, so check whether the cluster needs a recovery at all. If so, add that server to the inventory.
    quiet: true
  run_once: true

- name: Fetch the package's program
  ansible.builtin.include_tasks: program.yml
  when: not zk.absent

- name: Say what the recovery would do
  ansible.builtin.import_tasks: preview_recovery.yml

- name: Check the files
  ansible.builtin.include_tasks: check.yml
  vars:
    zk_recovers: true
  when: not zk.absent

- name: Stop every old server
  ansible.builtin.import_tasks: stop.yml

- name: Prepare the servers of the new cluster
  when: not zk.absent
  block:
    - name: Set the data aside
      ansible.builtin.command:
        argv: [sh, -s, "{{ zk_saved }}", "{{ 'restored' if inventory_hostname == zk_source[0] else 'empty' }}"]
        stdin: "{{ lookup('ansible.builtin.file', 'set-aside.sh') }}"
      register: zk_moved
      changed_when: zk_moved.stdout != ''

    - name: Install the package
      ansible.builtin.import_tasks: package.yml
      when: zk_plan.package_due

    - name: Install the files
      ansible.builtin.include_tasks: files.yml
      when: zk_changed | length > 0

- name: Restore into one data directory
  when: inventory_hostname == zk_source[0] and not ansible_check_mode
  block:
    - name: Restore
      ansible.builtin.command:
        argv: "{{ ['sh', '-s', 'restore', zk_saved, zabkeeper_id | string, zk_source[2]] + zk_final_flags }}"
        stdin: "{{ lookup('ansible.builtin.file', 'restore.sh') }}"
      vars:
        zk_final_flags: "{{ lookup('ansible.builtin.template', 'added_flags.j2') | from_yaml or [] }}"
      register: zk_restore
      changed_when: true

    - name: Show what was restored
      ansible.builtin.debug:
        msg: "{{ zk_restore.stdout_lines + zk_restore.stderr_lines | select('search', 'warning:') | list }}"
