# Makes the certificates in the folder tls. It sets zk_made.
- name: Refuse a renewal that cannot happen
  ansible.builtin.assert:
    that: zk_makes_certificates
    fail_msg: >-
      Nothing was renewed, because
      {{ zk_new_tls ~ ' exists, so a replacement of the CA has not finished. See docs/operate/certificates.md.' if zk_new_tls is exists
         else zk_tls ~ ' has no ca-key.pem. Put it there for this run. With a CA of your own, put its new certificates there instead,'
           ~ ' and leave out zabkeeper_renew.' }}
    quiet: true
  run_once: true
  when: zk_renew

- name: Make the certificates that are missing or expire soon
  ansible.builtin.command:
    argv: "{{ ['sh', playbook_dir ~ '/files/certificates.sh', 'check' if ansible_check_mode else 'write', zk_program, zk_tls] + zk_flags }}"
    stdin: "{{ lookup('ansible.builtin.template', 'decrypted.j2') }}"
  vars:
    zk_flags: ["--client={{ 'admin,client' if zk_create else '' }}", "--if-needed={{ not zk_renew }}"]
    ansible_become: false # the keyword would lose against the inventory
  register: zk_made
  delegate_to: localhost
  run_once: true
  check_mode: false
  no_log: true
  changed_when: zk_made.stdout | default('') != ''
  failed_when: false
  when: zk_makes_certificates

- name: Require those certificates
  ansible.builtin.assert:
    that: zk_made.rc | default(1) == 0
    fail_msg: "{{ ['No server was changed.'] + zk_made.stderr_lines | default([zk_made.msg | default('')]) }}"
    quiet: true
  run_once: true
  when: zk_made is not skipped

- name: Show the warnings about certificates
  ansible.builtin.debug:
    msg: "{{ zk_warnings }}"
  vars:
    zk_unfinished: "warning: no certificate is made or renewed while {{ zk_new_tls }} exists"
    zk_said: "{{ zk_made.stderr_lines | default([]) | select('match', 'warning') | reject('search', '--client is empty') | list }}"
    zk_warnings: "{{ [zk_unfinished] if zk_new_tls is exists else zk_said }}"
  run_once: true
  when: zk_warnings | length > 0
