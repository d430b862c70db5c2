# Makes the cluster what the inventory and its folder say. After Ctrl-C or a failure, run it again.
#
# It has no handlers, which an interrupted run would forget. The servers themselves say what is still due.

# This is a play of its own, because any_errors_fatal would end the run at a machine that is off.
- name: Look at the machines
  hosts: zabkeeper
  become: true
  gather_facts: false
  strategy: linear
  vars_files: [vars/main.yml]
  tasks:
    - name: Survey the machine
      ansible.builtin.import_tasks: tasks/survey.yml

- name: Check everything, and then do what stops no server
  hosts: zabkeeper_reached
  become: true
  gather_facts: false
  strategy: linear
  vars_files: [vars/main.yml]
  any_errors_fatal: true
  tasks:
    - name: End the preview of a recovery, because nothing was restored
      ansible.builtin.meta: end_play
      when: ansible_check_mode and zk_after_recovery | default(false)

    - name: Check the inventory
      ansible.builtin.import_tasks: tasks/inventory.yml

    - name: Compare it with the cluster
      ansible.builtin.import_tasks: tasks/members.yml

    - name: Require consent
      ansible.builtin.import_tasks: tasks/consent.yml

    - name: Queue the servers
      ansible.builtin.import_tasks: tasks/queue.yml

    - name: Fetch the package's program
      ansible.builtin.include_tasks: tasks/program.yml
      when: not zk.absent

    - name: Check the files
      ansible.builtin.include_tasks: tasks/check.yml
      when: not zk.absent

    - name: Change the servers that stay
      when: not zk.absent
      block:
        - name: Install the package where no server runs
          ansible.builtin.import_tasks: tasks/package.yml
          when: zk_plan.package_due and not zk.running

        - name: Install the files
          ansible.builtin.include_tasks: tasks/files.yml
          when: zk_changed | length > 0 and (not zk_plan.files_wait or ansible_check_mode)

        - name: Reload the servers that run
          ansible.builtin.include_tasks: tasks/reload.yml
          when: zk.running and not zk_plan.files_wait and not ansible_check_mode

        - name: Start the others
          ansible.builtin.systemd:
            name: zabkeeper
            enabled: true
            state: started
          when: not (zk.running and zk.enabled) and (zk.has_service or not ansible_check_mode)

        - name: Preview the rest
          ansible.builtin.include_tasks: tasks/preview.yml
          when: ansible_check_mode

        - name: Change the members
          ansible.builtin.import_tasks: tasks/change_members.yml

    - name: Stop the removed servers, and keep their data
      ansible.builtin.include_tasks: tasks/stop.yml
      when: zk.absent and zk_members | length > 0 and (zk.running or zk.enabled or zk.backup_enabled)

- name: Restart one server at a time
  hosts: zabkeeper_queue
  become: true
  gather_facts: false
  strategy: linear
  vars_files: [vars/main.yml]
  any_errors_fatal: true
  serial: 1
  tasks:
    - name: Take this server's turn
      ansible.builtin.include_tasks: tasks/turn.yml
      when: not ansible_check_mode and (zk_upgrade_due or zk.running and zk_restart_due)

    # If an earlier run has stopped at this server, the same change must not break the next one.
    - name: Wait for a member that was out of sync
      ansible.builtin.command: zabkeeper status --local
      register: zk_serves
      until: zk_serves.rc == 0
      retries: "{{ zk_retries }}"
      delay: 2
      changed_when: false
      when: zk_leader | length > 0 and zk_member.role | default('leader') not in ['leader', 'follower', 'observer'] and not zk_force

- name: Check the result
  hosts: zabkeeper_queue
  become: true
  gather_facts: false
  strategy: linear
  vars_files: [vars/main.yml]
  any_errors_fatal: true
  tasks:
    - name: Wait until all serve clients, and the members are those of the inventory
      ansible.builtin.shell: zabkeeper status --local >&2 && zabkeeper node list -o json
      vars:
        # Ansible 2.14 evaluates this after a failed attempt too, which prints nothing.
        zk_listed: "{{ zk_list.stdout | default('[]', true) | from_json or [] }}"
        zk_now: "{{ zk_listed | rejectattr('member', 'eq', 'no') | map(attribute='clients') | sort }}"
      register: zk_list
      until: zk_list.rc == 0 and zk_now == zk_wanted | map(attribute='clients') | sort
      retries: "{{ zk_retries }}"
      delay: 2
      changed_when: false
      when: not ansible_check_mode and (zk_leader | length > 0 or zk_missed | length == 0)

    - name: Set up the backups
      ansible.builtin.include_tasks: tasks/backup.yml
      when: zabkeeper_backup is defined or zk.backup_enabled

    - name: Give the verdict
      ansible.builtin.import_tasks: tasks/verdict.yml
      vars:
        zk_runs_backups: "{{ zabkeeper_backup is defined }}"
