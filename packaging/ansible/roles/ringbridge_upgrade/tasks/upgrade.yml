---
- name: Run the site's tasks
  ansible.builtin.include_tasks: "{{ ringbridge_upgrade_system_tasks }}"

- name: Return the node to the cluster
  ansible.builtin.include_tasks: apply.yml
  vars:
    ringbridge_upgrade_flags: [--system-done]
