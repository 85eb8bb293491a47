---
- name: Check the play
  ansible.builtin.assert:
    that:
      - ansible_play_batch | length == 1
      - ringbridge_upgrade_plan is defined
      - ringbridge_upgrade_system_tasks is file
    fail_msg: "The role needs `serial: 1`, ringbridge_upgrade_plan, and a task file in ringbridge_upgrade_system_tasks."
    quiet: true
  delegate_to: localhost

- name: Refuse check mode
  ansible.builtin.fail:
    msg: The role has no check mode. `ringbridge upgrade plan` changes nothing, and shows what would happen.
  when: ansible_check_mode
  delegate_to: localhost

- name: Take the node out of the cluster
  ansible.builtin.include_tasks: apply.yml
  vars:
    ringbridge_upgrade_flags: []

# Not a block, whose condition each task would evaluate again after the second call.
- name: Upgrade the node
  ansible.builtin.include_tasks: upgrade.yml
  when: ringbridge_upgrade_run.rc == 3

- name: Show the result
  ansible.builtin.debug:
    msg: "{{ [ringbridge_upgrade_result.summary, ringbridge_upgrade_result.remedy | default('')] | select | list }}"
  when: ringbridge_upgrade_result.reason | default('') != 'limit'
  delegate_to: localhost

- name: Stop where the driver holds
  ansible.builtin.meta: end_play
  when: ringbridge_upgrade_result.outcome == 'held' and ringbridge_upgrade_result.reason != 'limit'
