- name: Stop and disable the server
  ansible.builtin.systemd:
    name: zabkeeper
    enabled: false
    state: stopped
  when: zk.has_service

- name: Stop and disable its backup service
  ansible.builtin.systemd:
    name: zabkeeper-backup
    enabled: false
    state: stopped
  when: zk.backup_enabled and (zk.absent or zabkeeper_backup is defined)
