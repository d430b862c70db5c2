- name: Refuse another CA
  vars:
    zk_ours: "{{ lookup('ansible.builtin.file', zk_tls ~ '/ca.pem') if (zk_tls ~ '/ca.pem') is file else '' }}"
    zk_pem: -----BEGIN[^-]+-----([^-]+)
    zk_shared: "{{ zk.trusted | b64decode | regex_findall(zk_pem) | intersect(zk_ours | regex_findall(zk_pem)) }}"
  ansible.builtin.assert:
    that: zk_shared | length > 0 or (zk.trusted == '' and (zk_ours != '' or zk_create))
    fail_msg: >-
      {{ zk_tls }}/ca.pem is missing, or has no CA that {{ inventory_hostname }} trusts.
      Bring that folder back, or use the playbook replace_ca. If only that machine is new to this cluster, delete its /etc/zabkeeper/ca.pem.
    quiet: true
