# Says in check mode what the commands would do that Ansible skips there.
- name: Ask which settings already await a restart
  ansible.builtin.command: zabkeeper status -o json
  register: zk_status
  check_mode: false
  changed_when: false
  failed_when: false
  when: zk.running

- name: Show what else would happen
  vars:
    zk_servers: "{{ (zk_status.stdout | default('{}', true) | from_json).servers | default([]) }}"
    zk_own: "{{ zk_servers | selectattr('number', 'defined') | selectattr('number', 'eq', zk_me.number) }}"
    zk_pending: "{{ zk_own | map(attribute='restart_pending', default=[]) | flatten }}"
    zk_actions:
      install the package: "{{ zk_plan.package_due }}"
      start the server: "{{ not zk.running }}"
      restart the server: "{{ zk_upgrade_due or zk_pending | length > 0 }}"
      reload the server, and restart it if a change needs that: "{{ zk.running and zk_changed | length > 0 }}"
  ansible.builtin.debug:
    msg: "A real run would {{ item }}."
  loop: "{{ zk_actions | dict2items | selectattr('value') | map(attribute='key') | list }}"
  changed_when: true
