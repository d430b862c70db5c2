- name: Queue the servers, with the leader last
  ansible.builtin.add_host:
    name: "{{ item }}"
    groups: zabkeeper_queue
  vars:
    zk_hosts: "{{ zk_wanted | selectattr('host', 'in', ansible_play_hosts) | list }}"
    zk_follow: "{{ zk_members | selectattr('role', 'in', ['follower', 'observer']) | map(attribute='number') | list }}"
    # A server that is out of sync comes first, because no other may stop before it is back.
    zk_first: "{{ zk_hosts | rejectattr('number', 'in', zk_follow + zk_leader) | list }}"
    zk_next: "{{ zk_hosts | selectattr('number', 'in', zk_follow) | list }}"
    zk_last: "{{ zk_hosts | selectattr('number', 'in', zk_leader) | list }}"
  loop: "{{ (zk_first + zk_next + zk_last) | map(attribute='host') | list }}"
  changed_when: false
