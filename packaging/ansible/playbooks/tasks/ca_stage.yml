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
    prompt: "{{ zk_stage.prompt }}, and press Enter"
