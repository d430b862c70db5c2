- name: Refuse --limit
  ansible.builtin.assert:
    that: not zk_limited
    fail_msg: Nothing was changed. Run this playbook without --limit, because it needs every machine.
    quiet: true
  run_once: true

- name: Require every machine
  ansible.builtin.assert:
    that: zk_missed | length == 0
    fail_msg: >-
      Nothing was changed, because this playbook needs every machine. These do not answer: {{ zk_missed | join(', ') }}.
      Check that they run, and that ssh works. Only if a machine is lost for good, and cannot start again,
      replace it in the inventory, or give it zabkeeper_absent=true.
    quiet: true
  run_once: true
