# Does what needs a restart. Only one server at a time gets here.
- name: Change the program
  ansible.builtin.include_tasks: restart.yml
  vars:
    zk_with_package: "{{ zk_plan.package_due }}"
  when: zk_upgrade_due

- name: Install the files that have waited for it
  ansible.builtin.include_tasks: files.yml
  when: zk_plan.files_wait and zk_changed | length > 0

- name: Ask again, because the restart may no longer be due
  ansible.builtin.import_tasks: reload.yml

- name: Apply what the reload could not
  ansible.builtin.include_tasks: restart.yml
  when: zk_restart_due
