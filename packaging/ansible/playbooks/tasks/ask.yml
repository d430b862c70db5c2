# Says what is at stake, which the lines of zk_stakes describe, and asks. Without a terminal, the answer is empty.
- name: Say what is at stake
  ansible.builtin.debug:
    msg: "{{ zk_stakes + ['The run now asks whether to go on, unless it has --check or -e zabkeeper_consent=true.'] }}"
  run_once: true

- name: Ask whether to go on
  ansible.builtin.pause:
    prompt: |-
      {{ zk_stakes | join(zk_newline) }}
      An unattended run needs -e zabkeeper_consent=true. Type yes to go on; any other answer stops
  register: zk_answer
  run_once: true
  when: not ansible_check_mode and not zk_consent

- name: Stop without consent
  ansible.builtin.assert:
    that: ansible_check_mode or zk_consent or zk_answer.user_input | default('', true) | trim | lower == 'yes'
    fail_msg: Nothing was changed, because the answer was not yes. Without a terminal, give the answer with -e zabkeeper_consent=true.
    quiet: true
  run_once: true
