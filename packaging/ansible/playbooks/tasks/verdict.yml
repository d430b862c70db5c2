# Ends a run. It fails if the backups do not work, or if a machine was missed, and names both.
- name: See whether the backup service works
  ansible.builtin.command:
    argv: [sh, -s, "{{ zk_timeout | int | string }}"]
    stdin: "{{ lookup('ansible.builtin.file', 'backup.sh') }}"
  register: zk_backups
  changed_when: "'restarted' in zk_backups.stdout | default('')"
  failed_when: false
  when: zk_runs_backups and not ansible_check_mode and (zk_leader | length > 0 or zk_missed | length == 0)

- name: Show the warnings about it
  ansible.builtin.debug:
    msg: "{{ zk_backups.stderr_lines }}"
  when: zk_backups.rc | default(1) == 0 and zk_backups.stderr != ''

- name: Require that no machine was missed, and that the backups work
  vars:
    zk_missed_text: >-
      These machines do not answer, and keep their old passwords and rules: {{ zk_missed | join(', ') }}.
      Run the playbook again when they are back.
    zk_backups_text: >-
      The backup service on {{ inventory_hostname }} does not work, but the other changes were made:
      {{ zk_backups.stderr_lines | default([]) | join(' ') }}
    zk_failures: "{{ ([zk_missed_text] if zk_missed else []) + ([zk_backups_text] if zk_backups.rc | default(0) != 0 else []) }}"
  ansible.builtin.fail:
    msg: "{{ zk_failures | join(' ') }}"
  when: zk_failures | length > 0
