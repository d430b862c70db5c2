# The module apt would skip another build of the same version, and needs python3-apt.
- name: Install the package
  ansible.builtin.command: dpkg --install /var/cache/zabkeeper/package.deb
  changed_when: true
