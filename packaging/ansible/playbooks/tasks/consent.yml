# Refuses changes of the cluster that the operator has not asked for, or that one run cannot finish.
- name: Refuse to start an empty cluster without consent
  ansible.builtin.assert:
    that: zk_seen | rejectattr('absent') | selectattr('cluster') | list | length > 0 or (zk_create and zk_complete)
    fail_msg: >-
      No machine of this run has data. To start an empty cluster, add -e zabkeeper_create=true; all machines must then answer.
      After a disaster, use the playbook recover.
    quiet: true
  vars:
    zk_complete: "{{ zk_wanted | map(attribute='host') | difference(ansible_play_hosts) | length == 0 }}"
  run_once: true

- name: Refuse to change the members with --limit
  ansible.builtin.assert:
    that: zk_asked | length == zk_rows | length or (zk_leader | length > 0 and zk_addresses == zk_wanted | map(attribute='clients') | sort)
    fail_msg: With --limit, the cluster must have a leader and the members of the inventory. Run the playbook without --limit.
    quiet: true
  vars:
    zk_addresses: "{{ zk_members | map(attribute='clients') | sort }}"
  run_once: true

# The removal could leave too few voters for the restarts that the addition needs.
- name: Refuse to add and remove servers at once
  ansible.builtin.assert:
    that: not (zk_joining and zk_leaving)
    fail_msg: Add servers in one run, and remove servers in another. To replace a lost machine, give its number to the new one.
    quiet: true
  run_once: true
