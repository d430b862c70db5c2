- name: Require every machine
  vars:
    zk_lacking: "{{ zk_wanted | map(attribute='host') | difference(ansible_play_hosts) | sort }}"
  ansible.builtin.assert:
    that: zk_lacking | length == 0 and zk_asked | length == zk_rows | length
    fail_msg: >-
      Nothing was changed, because this playbook needs every machine, and no --limit. These do not answer: {{ zk_lacking | join(', ') }}.
      If a machine is lost, replace it in the inventory, or give it zabkeeper_absent=true.
    quiet: true
  run_once: true
