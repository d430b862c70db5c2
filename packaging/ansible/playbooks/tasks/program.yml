# Brings the package's program to the machine, which needs it for every check. It sets zk_offer, and changes only the cache.
- name: Require one package
  ansible.builtin.assert:
    that: zk_packages | length == 1 and zk_kind in ['deb', 'rpm']
    fail_msg: zabkeeper_package must name one .deb or .rpm on your machine, but it matches {{ zk_packages | join(', ') or 'no file' }}.
    quiet: true

- name: Compare the CAs
  ansible.builtin.import_tasks: same_ca.yml

- name: Create a cache for the package
  ansible.builtin.file:
    path: /var/cache/zabkeeper
    state: directory
    mode: "0755"
  check_mode: false
  diff: false
  when: not zk.has_cache

- name: Copy the package there
  ansible.builtin.copy:
    src: "{{ zk_packages[0] }}"
    dest: /var/cache/zabkeeper/package.{{ zk_kind }}
    mode: "0644"
  check_mode: false
  diff: false

- name: Compare it with the installed one
  ansible.builtin.command:
    argv: [sh, -s, "{{ zk_kind }}"]
    stdin: "{{ lookup('ansible.builtin.file', 'package.sh') }}"
  register: zk_offer
  check_mode: false
  changed_when: false

- name: Name both versions
  ansible.builtin.debug:
    msg: >-
      The package changes from {{ zk_package.installed or 'none' }} to
      {{ 'another build of ' if zk_package.installed == zk_package.offered else '' }}{{ zk_package.offered }}{{
      ', which is a downgrade' if zk_package.downgrade else '' }}.
  when: zk_package.package_due
