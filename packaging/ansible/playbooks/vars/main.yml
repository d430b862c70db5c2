# What the operator may set, with the defaults. docs/operate/ansible.md explains each variable.
zk_folder: "{{ zabkeeper_folder | default(inventory_dir) }}"
zk_packages: "{{ query('ansible.builtin.fileglob', [zk_folder, zabkeeper_package | default('') | expanduser] | path_join) }}"
zk_kind: "{{ (zk_packages | first | default('') | splitext)[1][1:] }}"
zk_program: "{{ zabkeeper_program | default('zabkeeper') }}"
zk_extra_files: "{{ zabkeeper_extra_files | default([]) }}"
zk_timeout: "{{ zabkeeper_timeout | default(120) }}"
zk_create: "{{ zabkeeper_create | default(false) | bool }}"
zk_renew: "{{ zabkeeper_renew | default(false) | bool }}"
zk_overwrite: "{{ zabkeeper_overwrite | default(false) | bool }}"
zk_force: "{{ zabkeeper_force | default(false) | bool }}"
zk_consent: "{{ zabkeeper_consent | default(false) | bool }}"

ansible_pipelining: true
zk_retries: "{{ zk_timeout | int // 2 }}" # two seconds apart

# The inventory. zk_rows has all its hosts, whatever their order, and whatever --limit says.
zk_wanted: "{{ zk_rows | rejectattr('absent') | list }}"
zk_me: "{{ zk_rows | selectattr('host', 'eq', inventory_hostname) | first }}"
zk_table: "{{ lookup('ansible.builtin.template', 'nodes.txt.j2') }}"
zk_limited: "{{ zk_asked | length != zk_rows | length }}"
zk_missed: "{{ zk_wanted | map(attribute='host') | intersect(zk_asked) | difference(groups.zabkeeper_reached) | sort }}"

# The folder.
zk_tls: "{{ zk_folder }}/tls"
zk_new_tls: "{{ zk_folder }}/new-tls" # exists while the CA is being replaced
zk_optional_files: "{{ ['passwords.toml', 'access.toml', 'jaas.conf', 'backup.env'] + zk_extra_files }}"
zk_present_extra_files: "{{ [zk_folder] | product(zk_extra_files) | map('path_join') | select('file') | map('basename') | list }}"
zk_find_encrypted: cd {{ zk_folder | quote }} && grep -ls '^[$]ANSIBLE_VAULT;' tls/*.pem new-tls/*.pem *.toml jaas.conf backup.env; true
zk_encrypted: "{{ query('ansible.builtin.lines', zk_find_encrypted) }}"
# Without the CA's key, the operator makes the certificates.
zk_makes_certificates: "{{ zk_new_tls is not exists and ((zk_tls ~ '/ca-key.pem') is file or (zk_tls ~ '/ca.pem') is not file) }}"
zk_own_settings: "{{ zk_folder }}/server-{{ zabkeeper_id }}.toml"
zk_settings: >-
  {{ (lookup('ansible.builtin.file', zk_own_settings) ~ zk_newline if zk_own_settings is file else '')
     ~ lookup('ansible.builtin.file', zk_folder ~ '/cluster.toml', rstrip=false) }}
zk_newline: "\n"
# A line of settings or rules that may have a secret. Both grep and Python read this pattern.
zk_secret_line: '(passwords?|users|super_digest|join_token)["'' ]*(\.[^=]*)?[]=]|digest:'

# The cluster. zk is what survey.sh has found on a machine, and zk_members are the members that zk_contact knows.
zk_leader: "{{ zk_members | selectattr('role', 'eq', 'leader') | map(attribute='number') | list }}"
zk_leaving: "{{ zk_rows | selectattr('absent') | map(attribute='number') | intersect(zk_members | map(attribute='number')) }}"
zk_joining: "{{ zk_wanted | map(attribute='number') | difference(zk_members | map(attribute='number')) }}"
zk_member: "{{ zk_members | selectattr('number', 'eq', zk_me.number) | first | default({}) }}"

# Prefix of a command that needs a login under enforce_auth. The keyword 'environment' would put the password into sudo's log.
zk_login: >-
  export ZABKEEPER_AUTH="$(sed -En "s/^ZABKEEPER_AUTH=([\"']?)(.*)\1\$/\2/p" /etc/zabkeeper/backup.env 2>/dev/null)";

# What foreign.yml has found.
zk_shared_ca_stakes: "{{ [zk_shared_ca_fact] + zk_foreign.stdout_lines + [zk_shared_ca_risk] if zk_foreign.stdout | default('') else [] }}"
zk_shared_ca_fact: "{{ zk_tls }} has served other machines:"
zk_shared_ca_risk: >-
  If their cluster still runs, going on gives the new machines keys with which they can read and change its data.
  Give each cluster a folder of its own, without a copy of another one's tls and passwords.

# What program.yml and check.yml have found.
zk_package: "{{ zk_offer.stdout | from_yaml }}"
zk_plan: "{{ zk_package | combine(zk_check.stdout | from_yaml) }}"
zk_upgrade_due: "{{ zk.running and (zk_plan.package_due or not zk.runs_installed_program) }}"
