# Starts a new cluster from a backup or a data directory. It needs -e zabkeeper_recovery=NAME and -e zabkeeper_source=HOST:PATH.
# Each server's data goes to /var/lib/zabkeeper/saved-NAME. With the same NAME, a second run continues, and restores only once.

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

- name: Restore while no server runs
  hosts: zabkeeper_reached
  become: true
  gather_facts: false
  strategy: linear
  vars_files: [vars/main.yml, vars/recover.yml]
  any_errors_fatal: true
  tasks:
    - name: Check the inventory
      ansible.builtin.import_tasks: tasks/inventory.yml

    - name: Require a name and a source
      ansible.builtin.assert:
        that:
          - zk_saved is match('saved-[A-Za-z0-9_-]+$')
          - zk_source[0] in zk_voters and zk_source[2] != ''
        fail_msg: >-
          Add -e zabkeeper_recovery=NAME, with a name of your choice, and -e zabkeeper_source=HOST:PATH.
          HOST is one of {{ zk_voters | join(', ') }}.
        quiet: true
      vars:
        zk_voters: "{{ zk_wanted | rejectattr('line', 'search', 'role=observer') | map(attribute='host') | list }}"
      run_once: true

    - name: Require every machine
      ansible.builtin.import_tasks: tasks/everyone.yml

    - name: Check the flags of the restore
      ansible.builtin.include_tasks: tasks/restore_flags.yml
      when: inventory_hostname == zk_source[0]

    - name: Refuse the name of an earlier recovery
      ansible.builtin.assert:
        that: not zk_restored or zk_leader | length > 0 or zk_wanted | map(attribute='host') | difference(zk_hosts) | length == 0
        fail_msg: "{{ zk_already_restored }}"
        quiet: true
      vars:
        zk_hosts: "{{ zk_begun | map(attribute='host') | list }}"
      run_once: true

    - name: Leave a restored cluster alone
      ansible.builtin.debug:
        msg: "{{ zk_already_restored }}"
      run_once: true
      when: zk_restored

    - name: Recover
      ansible.builtin.include_tasks: tasks/recover.yml
      when: not zk_restored

- name: Start the servers
  ansible.builtin.import_playbook: apply.yml
  vars:
    zk_after_recovery: true
