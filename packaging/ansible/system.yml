---
# An example of a site's own tasks: Debian's updates and a reboot, without Python on the node. They run while its cluster stack is stopped,
# and run again if the playbook is interrupted here. The driver then waits for the node's new boot id.

- name: Install the updates
  ansible.builtin.raw: >-
    apt-get -q update &&
    DEBIAN_FRONTEND=noninteractive apt-get -qy -o DPkg::Options::=--force-confold upgrade --with-new-pkgs
  changed_when: true

- name: Reboot
  ansible.builtin.raw: systemd-run --on-active=2 --timer-property=AccuracySec=1 systemctl reboot
  changed_when: true
