---
- name: Run ringbridge upgrade apply
  ansible.builtin.command:
    argv: >-
      {{ [ringbridge_upgrade_program, 'upgrade', 'apply', ringbridge_upgrade_plan, '--node=' ~ inventory_hostname, '--json']
         + (['--past-point-of-no-return'] if ringbridge_upgrade_no_way_back | bool else [])
         + ringbridge_upgrade_flags + ringbridge_upgrade_options }}
  register: ringbridge_upgrade_run
  changed_when: >-
    ringbridge_upgrade_run.stdout | default("") is search('"step" *: *"(standby|stop|start-corosync|online|end)"')
  # The next tasks show the result instead of every event.
  failed_when: ringbridge_upgrade_run.stdout_lines | default([]) | length == 0
  become: false
  delegate_to: localhost

- name: Read the result
  ansible.builtin.set_fact:
    ringbridge_upgrade_result: "{{ ringbridge_upgrade_run.stdout_lines | last | from_json }}"
  delegate_to: localhost

# Exit status 3 means that a node has stopped and waits for its new system.
- name: Stop if the driver has failed
  ansible.builtin.fail:
    msg: "{{ ringbridge_upgrade_result }}"
  when: >-
    ringbridge_upgrade_run.rc != 0
    and not (ringbridge_upgrade_run.rc == 3 and ringbridge_upgrade_result.node == inventory_hostname and not ringbridge_upgrade_flags)
  delegate_to: localhost
