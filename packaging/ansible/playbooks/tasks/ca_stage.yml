# One stage of replace_ca. The folder tls changes first, so that the playbook apply never undoes a stage.
- name: Change the folder tls for the stage {{ zk_stage.name }}
  ansible.builtin.command:
    argv: [sh, "{{ playbook_dir }}/files/new-ca.sh", "{{ zk_stage.name }}"]
    stdin: "{{ zk.trusted | b64decode }}"
    chdir: "{{ zk_folder }}"
  vars:
    ansible_become: false
  delegate_to: localhost
  run_once: true
  changed_when: true

- name: Install {{ zk_stage.file }}
  ansible.builtin.copy:
    src: "{{ zk_tls }}/{{ 'server-' ~ zk_me.number ~ '.pem' if zk_stage.file == 'server.pem' else 'ca.pem' }}"
    dest: /etc/zabkeeper/{{ zk_stage.file }}
    owner: root
    group: zabkeeper
    mode: "0640"
  diff: false

- name: Check the new certificate while the old CA is still trusted
  ansible.builtin.command: zabkeeper config check --config /etc/zabkeeper/server.toml
  changed_when: false
  when: zk_stage.name == 'use'

- name: Wait for the applications
  ansible.builtin.pause:
    prompt: "{{ zk_stage.prompt }}. Then type yes; any other answer stops"
  register: zk_stage_answer
  run_once: true

# Without a terminal, the answer is empty. The run then stops once after each stage, and the next run counts as the answer.
- name: Stop until the applications have their files
  when: not zk_consent and zk_typed != 'yes'
  vars:
    zk_typed: "{{ zk_stage_answer.user_input | default('', true) | trim | lower }}"
  block:
    - name: Note the stop after the stage {{ zk_stage.name }}
      ansible.builtin.copy:
        content: ""
        dest: "{{ zk_new_tls }}/stopped-after-{{ zk_stage.name }}"
        mode: "0600"
      vars:
        ansible_become: false
      delegate_to: localhost
      register: zk_stop
      run_once: true

    - name: Go on only if an earlier run has stopped here
      ansible.builtin.assert:
        that: zk_stop is not changed and zk_typed == ''
        fail_msg: >-
          Stopped after the stage {{ zk_stage.name }}. {{ zk_stage.prompt }}. Then run the playbook again.
          With -e zabkeeper_consent=true, it does not stop, and locks out applications that still have the old files.
        quiet: true
      run_once: true
