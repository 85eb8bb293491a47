---
# Upgrades a cluster one node at a time. See /usr/share/doc/ringbridge/docs/upgrade/hooks.md#ansible.
#
#   ringbridge upgrade plan --ssh root@node1 --output shop/
#   ansible-playbook -i inventory upgrade.yml -e ringbridge_upgrade_plan="$PWD/shop"

- name: Read the order of the nodes
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Add the nodes to a group
      ansible.builtin.add_host:
        name: "{{ item }}"
        groups: ringbridge_upgrade_nodes
      loop: "{{ (lookup('ansible.builtin.file', ringbridge_upgrade_plan ~ '/plan.json') | from_json).order }}"
      changed_when: false

- name: Upgrade the nodes
  hosts: ringbridge_upgrade_nodes
  order: inventory
  serial: 1
  any_errors_fatal: true
  # Facts need Python on the nodes.
  gather_facts: false
  vars:
    ringbridge_upgrade_system_tasks: "{{ playbook_dir }}/system.yml"
  roles:
    - ringbridge_upgrade
