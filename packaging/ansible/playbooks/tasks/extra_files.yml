# Reads the extra files, and sets zk_extra. They may be both binary and encrypted, and only the module copy can read such a file.
- name: Send the extra files
  ansible.builtin.copy:
    src: "{{ zk_folder }}/{{ item }}"
    dest: /run/zabkeeper-extra/
    mode: "0600"
    directory_mode: "0700"
  loop: "{{ zk_present_extra_files }}"
  check_mode: false
  changed_when: false
  diff: false

- name: Read and remove them there
  ansible.builtin.command:
    argv: "{{ ['sh', '-s', '--'] + zk_present_extra_files }}"
    stdin: "{{ lookup('ansible.builtin.file', 'extra-files.sh') }}"
  register: zk_extra
  no_log: true
  check_mode: false
  changed_when: false
