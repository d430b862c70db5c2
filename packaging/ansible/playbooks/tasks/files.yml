# Installs the files that differ. The notes come first, so that a run after Ctrl-C finds them.
- name: Note which files are Ansible's
  ansible.builtin.copy:
    content: "{{ (zk_installed + zk_files.values() | map(attribute='sum') | list) | unique | join(zk_newline) }}\n"
    dest: /etc/zabkeeper/ansible.sha256
    mode: "0600"
  vars:
    zk_replaced: "{{ zk_changed | select('in', zk.files) | map('extract', zk.files) | list }}"
    zk_installed: "{{ (zk_replaced + zk.files.values() | selectattr('ours') | list) | map(attribute='sum') | list }}"
  when: not ansible_check_mode
  diff: false

- name: Note that the backup service needs a restart
  ansible.builtin.copy:
    content: ""
    dest: /run/zabkeeper-backup.outdated
    mode: "0644"
  when: zabkeeper_backup is defined and zk_changed | intersect(['zabkeeper-backup.service', 'backup.env']) | length > 0
  diff: false

- name: Install the files
  ansible.builtin.copy:
    src: "{{ zk_folder ~ '/' ~ item if item in zk_extra_files else omit }}"
    content: "{{ omit if item in zk_extra_files else zk_files[item].base64 | b64decode }}"
    dest: "{{ zk_files[item].path }}"
    owner: root
    group: zabkeeper
    mode: "{{ zk_files[item].mode }}"
  loop: "{{ zk_changed }}"
  diff: "{{ ansible_diff_mode and not zk_files[item].secret and not zk.files[item].secret | default(false) }}"
