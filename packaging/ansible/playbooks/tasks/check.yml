# Works out each server's files, and checks them there. It sets zk_files, zk_changed and zk_check, and changes no server.
# It needs program.yml.
- name: Require the password of Vault
  vars:
    zk_own_files: "{{ ['tls/ca.pem', 'tls/server-' ~ zk_me.number ~ '.pem'] + zk_optional_files | difference(zk_extra_files) }}"
    zk_needed: "{{ zk_encrypted | intersect(zk_own_files) | sort }}"
    zk_paths: "{{ [zk_folder] | product(zk_needed) | map('path_join') | list }}"
  ansible.builtin.assert:
    that: zk_paths | length == 0 or query('ansible.builtin.file', *zk_paths, errors='ignore') | length > 0
    fail_msg: Add --ask-vault-pass or --vault-password-file, with the password of {{ zk_needed | join(', ') }}.
    quiet: true

- name: Make the certificates
  ansible.builtin.import_tasks: certificates.yml

- name: Read the extra files
  ansible.builtin.include_tasks: extra_files.yml
  when: zk_present_extra_files | length > 0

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

- name: Show the warnings of the check
  ansible.builtin.debug:
    msg: "{{ zk_check.stderr_lines | select | unique | list }}"
  when: zk_check.stderr | trim != ''
