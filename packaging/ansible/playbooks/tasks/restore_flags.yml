# Ansible splits -e NAME="A B" at the space, because the shell has removed the quotes. B then becomes a variable of its own.
- name: Refuse flags that Ansible has split off
  vars:
    zk_split: "{{ query('ansible.builtin.varnames', '^-') + (_raw_params | default('')).split() }}"
  ansible.builtin.assert:
    that: zk_split | length == 0 or (zk_restore_flags | length == 0 and zk_split | select('match', '-') | list | length == 0)
    fail_msg: >-
      Nothing was changed, because Ansible has split a value at a space, and the restore would not get {{ zk_split | join(' ') }}.
      Put a time into -e zabkeeper_restore_at=2026-01-31T12:34:56Z, and quote several flags twice:
      -e "zabkeeper_restore_flags='--sessions --wait=30s'".
    quiet: true

- name: Refuse flags with which nothing would be restored
  vars:
    zk_useless: "{{ zk_given_flags | select('match', zk_previews ~ '|' ~ zk_targets) | list }}"
    zk_previews: (--dry-run|--help|-h)(=(1|t|T|true|True|TRUE))?$
    zk_targets: --(data|id|config|zoocfg|path)(=|$)
  ansible.builtin.assert:
    that: zk_useless | length == 0
    fail_msg: >-
      Nothing was changed, because with {{ zk_useless | join(' ') }} in zabkeeper_restore_flags, the playbook would stop all servers,
      and not restore their data. For a preview, give ansible-playbook the flag --check.
    quiet: true

- name: Refuse two times
  ansible.builtin.assert:
    that: zk_restore_flags | select('match', '--at(=|$)') | list | length <= 1
    fail_msg: Nothing was changed, because the restore would get --at twice. Name the time only in zabkeeper_restore_at.
    quiet: true
