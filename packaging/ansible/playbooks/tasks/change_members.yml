# Replaces and removes members by command, because no server may restart while a dead one counts. Only additions need restarts.
- name: Give a lost server's place to its successor
  ansible.builtin.shell: "{{ zk_login }} zabkeeper node replace --timeout {{ zk_timeout | int }}s {{ zk_me.clients | quote }}"
  delegate_to: "{{ zk_contact or inventory_hostname }}"
  throttle: 1
  changed_when: true
  when: zk_leader | length > 0 and zk_member | length > 0 and (zk_member.clients != zk_me.clients or not zk.cluster)

- name: Remove the absent servers from the cluster
  ansible.builtin.shell: "{{ zk_login }} zabkeeper node remove --timeout {{ zk_timeout | int }}s {{ zk_leaving | join(' ') }}"
  changed_when: true
  when: inventory_hostname == zk_contact and zk_leaving | length > 0
