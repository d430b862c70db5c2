- name: Require the folder tls
  ansible.builtin.assert:
    that: (zk_tls ~ '/ca.pem') is file or (zk.trusted == '' and zk_create)
    fail_msg: >-
      {{ zk_tls }}/ca.pem is missing. A checkout usually lacks tls, because it has keys: copy it from where the cluster was set up,
      or name that place in zabkeeper_folder. If no copy is left anywhere, see docs/operate/certificates.md.
    quiet: true

- name: Refuse another CA
  vars:
    zk_ours: "{{ lookup('ansible.builtin.file', zk_tls ~ '/ca.pem') }}"
    zk_pem: -----BEGIN[^-]+-----([^-]+)
    zk_shared: "{{ zk.trusted | b64decode | regex_findall(zk_pem) | intersect(zk_ours | regex_findall(zk_pem)) }}"
  ansible.builtin.assert:
    that: zk_shared | length > 0
    fail_msg: >-
      {{ zk_tls }}/ca.pem has no CA that {{ inventory_hostname }} trusts. Check that the inventory and the folder are those of
      this cluster, and that your copy of tls is up to date. Only if the other machines accept this folder, and this machine
      serves no other cluster, move its /etc/zabkeeper/ca.pem aside.
    quiet: true
  when: zk.trusted != ''
