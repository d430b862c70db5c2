# Finds out what the machines have. Those that answer form the group zabkeeper_reached.
- name: Read the inventory
  ansible.builtin.set_fact:
    zk_rows: "{{ lookup('ansible.builtin.template', 'rows.j2') | from_yaml | sort(attribute='number') }}"
    zk_asked: "{{ ansible_play_hosts_all }}"
  run_once: true

- name: Ask the machine for its state
  ansible.builtin.command:
    argv: "{{ ['sh', '-s', zk_me.line.split()[1], zk_secret_line] + zk_usual_files + zk_optional_files }}"
    stdin: "{{ lookup('ansible.builtin.file', 'survey.sh') }}"
  vars:
    zk_usual_files: [server.toml, nodes.txt, ca.pem, server.pem, zabkeeper-backup.service]
  register: zk_survey
  ignore_unreachable: true
  check_mode: false
  changed_when: false

- name: Keep the answer
  ansible.builtin.set_fact:
    zk: "{{ zk_survey.stdout | from_yaml | combine({'host': inventory_hostname, 'absent': zk_me.absent}) }}"
  when: zk_survey is not unreachable

- name: Go on with the machines that answer
  ansible.builtin.group_by:
    key: zabkeeper_reached
  changed_when: false
  when: zk is defined

- name: Require one of them
  ansible.builtin.assert:
    that: ansible_play_hosts | map('extract', hostvars) | selectattr('zk', 'defined') | rejectattr('zk.absent') | list | length > 0
    fail_msg: No server's machine answers. Check that ssh and sudo work there.
    quiet: true
  run_once: true
