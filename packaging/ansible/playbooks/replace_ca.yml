# Replaces the CA and all certificates, also if the folder tls is lost. After Ctrl-C or a failure, run it again. It continues with
# the CA in new-tls, which exists until the last server has restarted.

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

- name: Bring in the new CA
  hosts: zabkeeper_reached
  become: true
  gather_facts: false
  strategy: linear
  vars_files: [vars/main.yml]
  any_errors_fatal: true
  tasks:
    - name: Check the inventory
      ansible.builtin.import_tasks: tasks/inventory.yml

    - name: Require every machine
      ansible.builtin.import_tasks: tasks/everyone.yml

    - name: Compare the inventory with the cluster
      ansible.builtin.import_tasks: tasks/members.yml

    - name: Require that the servers are set up
      ansible.builtin.assert:
        that: zk_leaving | length == 0 and (zk.absent or zk.trusted != '')
        fail_msg: Nothing was changed. First run the playbook apply, which adds and removes servers.
        quiet: true

    - name: Require the folder of this cluster
      ansible.builtin.include_tasks: tasks/same_ca.yml
      when: not zk.absent and (zk_tls ~ '/ca.pem') is file

    - name: Refuse to replace encrypted files with keys in the clear
      ansible.builtin.assert:
        that: zk_in_the_way | length == 0
        fail_msg: >-
          Nothing was changed, because Vault has encrypted files that this playbook must read or replace.
          In {{ zk_folder }}, run 'ansible-vault decrypt {{ zk_in_the_way | join(' ') }}'. Run the playbook again, and then
          encrypt the keys in tls and old-tls-*.
        quiet: true
      vars:
        zk_in_the_way: "{{ lookup('ansible.builtin.template', 'to_decrypt.j2') | from_yaml or [] }}"
      run_once: true

    - name: Ask before the holders of the old folder are locked out
      ansible.builtin.include_tasks: tasks/ask.yml
      vars:
        zk_stakes:
          - "{{ zk_tls }}/ca.pem is missing. A checkout usually lacks tls: if a copy exists anywhere, stop, and bring it here."
          - >-
            Going on gives {{ zk_wanted | map(attribute='host') | join(', ') }} a new CA, and restarts them. That locks out
            every application, and every other copy of the folder, until it gets new certificates. Only admin and client get one now.
      when: (zk_tls ~ '/ca.pem') is not file

    - name: End a preview here, because the rest needs the new CA
      ansible.builtin.meta: end_play
      when: ansible_check_mode

    - name: Queue the servers
      ansible.builtin.import_tasks: tasks/queue.yml

    - name: Make the new CA
      ansible.builtin.command:
        argv: [sh, "{{ playbook_dir }}/files/new-ca.sh", make, "{{ zk_program }}"]
        stdin: "{{ zk_table }}"
        chdir: "{{ zk_folder }}"
        creates: "{{ zk_new_tls }}"
      vars:
        ansible_become: false
      delegate_to: localhost
      run_once: true

    - name: Go through the three stages
      ansible.builtin.include_tasks: tasks/ca_stage.yml
      loop:
        - name: trust
          file: ca.pem
          prompt: The servers trust both CAs. Give the applications tls/ca.pem
        - name: use
          file: server.pem
          prompt: The servers use new certificates. Give the applications their new certificates from tls
        - name: distrust
          file: ca.pem
          prompt: The servers no longer trust the old CA. Give the applications tls/ca.pem again
      loop_control:
        loop_var: zk_stage
        label: "{{ zk_stage.name }}"
      when: not zk.absent

- name: Restart one server at a time, which closes the connections that were made with old keys
  hosts: zabkeeper_queue
  become: true
  gather_facts: false
  strategy: linear
  vars_files: [vars/main.yml]
  any_errors_fatal: true
  serial: 1
  tasks:
    - name: Restart the server
      ansible.builtin.import_tasks: tasks/restart.yml

    - name: Restart its backup service
      ansible.builtin.systemd:
        name: zabkeeper-backup
        state: restarted
      when: zk.backup_enabled

- name: End the replacement
  hosts: zabkeeper_queue
  become: true
  gather_facts: false
  strategy: linear
  vars_files: [vars/main.yml]
  any_errors_fatal: true
  tasks:
    - name: Remove new-tls, whose files are now in tls
      ansible.builtin.command:
        argv: [sh, "{{ playbook_dir }}/files/new-ca.sh", finish]
        chdir: "{{ zk_folder }}"
      vars:
        ansible_become: false
      delegate_to: localhost
      run_once: true
      changed_when: true

    - name: Give the verdict
      ansible.builtin.import_tasks: tasks/verdict.yml
      vars:
        zk_runs_backups: "{{ zabkeeper_backup is defined and zk.backup_enabled }}"
