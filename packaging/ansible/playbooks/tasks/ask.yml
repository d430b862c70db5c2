# Says what is at stake, which the lines of zk_stakes describe, and asks. Without a terminal, the module pause does not wait.
- name: Say what is at stake
  ansible.builtin.debug:
    msg: "{{ zk_stakes + ['On a terminal, the run now asks whether to go on, unless it has --check or -e zabkeeper_consent=true.'] }}"
  run_once: true

- name: Ask whether to go on
  ansible.builtin.pause:
    prompt: |-
      {{ zk_stakes | join(zk_newline) }}
      An unattended run needs -e zabkeeper_consent=true. Press Enter or type yes to go on; any other answer stops
  register: zk_answer
  run_once: true
  when: not ansible_check_mode and not zk_consent

- name: Stop without consent
  ansible.builtin.assert:
    that: zk_answer.user_input | default('', true) | trim | lower in ['', 'yes']
    fail_msg: Nothing was changed, because the answer was not yes.
    quiet: true
  run_once: true
