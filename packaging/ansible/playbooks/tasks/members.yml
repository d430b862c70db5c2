# Refuses an inventory that does not describe this cluster.
- name: Require the data of one cluster
  vars:
    zk_with_data: "{{ zk_seen | selectattr('cluster') | list }}"
    zk_counted: "{{ zk_with_data | rejectattr('absent') | list + zk_with_data | selectattr('absent') | selectattr('running') | list }}"
    zk_clusters: "{{ zk_counted | groupby('cluster') | map('last') | map('map', attribute='host') | map('join', ', ') | list }}"
  ansible.builtin.assert:
    that: zk_clusters | length <= 1
    fail_msg: >-
      These hosts have the data of different clusters: {{ zk_clusters | join(' / ') }}. The inventory probably names
      a machine of another cluster, so correct it. If that machine has missed a recovery, it may have later writes,
      so see docs/operate/disaster-recovery.md#which-copy-is-the-newest
    quiet: true
  run_once: true

- name: Require that a server keeps its number
  ansible.builtin.assert:
    that: zk.number == zk_me.number or not zk.cluster
    fail_msg: "{{ inventory_hostname }} has the data of server {{ zk.number }}, but zabkeeper_id={{ zabkeeper_id }}. Correct the inventory."
    quiet: true

- name: Require an answer from the running cluster
  vars:
    zk_running: "{{ zk_seen | rejectattr('absent') | selectattr('running') | map(attribute='host') | list }}"
    zk_advice: >-
      Run that command there to see why; a server that is starting needs a moment. Only if the cluster serves no clients anyway,
      as with expired certificates, add -e zabkeeper_force=true, which restarts servers without regard to the quorum.
  ansible.builtin.assert:
    that: zk_contact != '' or zk_running | length == 0 or zk_force
    fail_msg: >-
      The members are unknown, because 'zabkeeper node list' fails on {{ zk_running | join(', ') }}.
      {{ 'Run the playbook without --limit, so that it can ask the others.' if zk_limited else zk_advice }}
    quiet: true
  run_once: true

- name: Require every member in the inventory
  vars:
    # While no server runs, the installed tables stand in for the members.
    zk_listed: "{{ zk_seen | rejectattr('absent') | map(attribute='rows') | flatten | map('split') | map('first') | list }}"
    zk_present: "{{ zk_members | map(attribute='number') | list or zk_listed | map('regex_replace', '^0$', '256') | map('int') | list }}"
    zk_lacking: "{{ zk_present | difference(zk_rows | map(attribute='number')) }}"
  ansible.builtin.assert:
    that: zk_lacking | length == 0
    fail_msg: >-
      The inventory lacks server {{ zk_lacking | join(' and server ') }} of this cluster.
      Add each member as a host. To remove one, give that host zabkeeper_absent=true.
    quiet: true
  run_once: true

- name: Refuse to replace a running server
  ansible.builtin.assert:
    that: not zk_member or zk_member.clients == zk_me.clients or zk_member.role == 'down'
    fail_msg: >-
      {{ inventory_hostname }} at {{ zk_me.clients }} cannot be server {{ zabkeeper_id }}, which runs at
      {{ zk_member.clients | default('') }}. Correct the inventory. Only if you want to move that server,
      wait until 'zabkeeper status --may-stop {{ zabkeeper_id }} --for-good' agrees, and stop it for good.
    quiet: true
