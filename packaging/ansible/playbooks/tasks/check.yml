# Works out each server's files, and checks them there. It sets zk_files, zk_changed and zk_check, and changes no server.
- name: Require one .deb
  ansible.builtin.assert:
    that: zk_packages | length == 1 and zk_packages[0].endswith('.deb')
    fail_msg: >-
      zabkeeper_package must name one .deb on your machine, but it matches {{ zk_packages | join(', ') or 'no file' }}.
      This collection does not support the .rpm.
    quiet: true

- name: Compare the CAs
  ansible.builtin.import_tasks: same_ca.yml

- name: Make the certificates that are missing or expire soon
  ansible.builtin.command:
    argv: "{{ ['sh', playbook_dir ~ '/files/certificates.sh', 'check' if ansible_check_mode else 'write', zk_program, zk_tls] + zk_flags }}"
    stdin: "{{ zk_table }}"
  vars:
    zk_flags: ["--client={{ 'admin,client' if zk_create else '' }}", "--if-needed={{ not zk_renew }}"]
    ansible_become: false # the keyword would lose against the inventory
  register: zk_made
  delegate_to: localhost
  run_once: true
  check_mode: false
  no_log: "{{ ansible_check_mode }}"
  changed_when: zk_made.stdout != ''
  # Without the CA's key, the operator makes the certificates.
  when: zk_new_tls is not exists and ((zk_tls ~ '/ca-key.pem') is file or (zk_tls ~ '/ca.pem') is not file)

- name: Read the server's files
  ansible.builtin.set_fact:
    zk_files: "{{ lookup('ansible.builtin.template', 'files.j2') | from_yaml }}"
  no_log: true

- name: Compare them with the installed ones
  ansible.builtin.set_fact:
    zk_changed: "{{ lookup('ansible.builtin.template', 'changed.j2') | from_yaml or [] }}"

- name: Require the files that the settings name
  vars:
    zk_lines: "{{ zk_settings.splitlines() | map('regex_replace', '#.*', '') | join(' ') }}"
    zk_named: "{{ (zk_optional_files + ['server.pem']) | select('in', zk_lines) | list }}"
    zk_lacking: "{{ zk_named | select('in', zk.files) | reject('in', zk_files) | list }}"
  ansible.builtin.assert:
    that: zk_lacking | length == 0
    fail_msg: "{{ inventory_hostname }} uses {{ zk_lacking | join(', ') }}, which your folder lacks. Bring that back, or change cluster.toml."
    quiet: true

- name: Refuse to overwrite what Ansible has not written
  vars:
    zk_edited: "{{ lookup('ansible.builtin.template', 'edited.j2') | from_yaml or [] }}"
  ansible.builtin.assert:
    that: zk_edited | length == 0 or zk_overwrite
    fail_msg: >-
      {{ inventory_hostname }} has settings that Ansible has not written, in {{ zk_edited | join(', ') }}.
      Merge what you want to keep into your folder and inventory, and then add -e zabkeeper_overwrite=true.
    quiet: true

- name: Create a cache for the package
  ansible.builtin.file:
    path: /var/cache/zabkeeper
    state: directory
    mode: "0755"
  check_mode: false
  diff: false
  when: not zk.has_cache

- name: Copy the package there
  ansible.builtin.copy:
    src: "{{ zk_packages[0] }}"
    dest: /var/cache/zabkeeper/package.deb
    mode: "0644"
  check_mode: false # the check needs its program
  diff: false

- name: Check the files with the package's program
  ansible.builtin.command:
    cmd: sh -s
    stdin: "{{ lookup('ansible.builtin.template', 'check.sh.j2') }}"
  vars:
    # A recovery sets the old data aside, which may be damaged.
    zk_check_flags: "{{ ['--data', '/tmp/zabkeeper-not-restored-yet'] if zk_recovers | default(false) else [] }}"
  register: zk_check
  no_log: true
  check_mode: false
  changed_when: false
  failed_when: false

- name: Refuse files with mistakes
  ansible.builtin.assert:
    that: zk_check.rc | default(1) == 0
    fail_msg: "{{ ['No server was changed.'] + zk_check.stderr_lines | default([zk_check.msg | default('')]) }}"
    quiet: true
