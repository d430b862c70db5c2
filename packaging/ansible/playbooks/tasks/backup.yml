- name: Run the backup service
  when: zabkeeper_backup is defined
  block:
    - name: See whether it needs a restart
      ansible.builtin.stat:
        path: /run/zabkeeper-backup.outdated
      register: zk_outdated

    - name: Start or restart it
      ansible.builtin.systemd:
        name: zabkeeper-backup
        enabled: true
        state: "{{ 'restarted' if zk_outdated.stat.exists else 'started' }}"
        daemon_reload: "{{ zk_outdated.stat.exists }}"
      when: not ansible_check_mode or 'zabkeeper-backup.service' in zk.files

    - name: Note that it has restarted
      ansible.builtin.file:
        path: /run/zabkeeper-backup.outdated
        state: absent
      when: zk_outdated.stat.exists

- name: Stop a backup service that the inventory no longer has
  ansible.builtin.systemd:
    name: zabkeeper-backup
    enabled: false
    state: stopped
  when: zabkeeper_backup is not defined and zk.backup_enabled and zk.files['zabkeeper-backup.service'].ours | default(false)
