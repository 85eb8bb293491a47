---
# Required:
#   ringbridge_upgrade_plan          the directory that `ringbridge upgrade plan` has written
#   ringbridge_upgrade_system_tasks  the absolute path of a task file that upgrades and reboots one node

# The program on the control node.
ringbridge_upgrade_program: ringbridge

# Allows the upgrade to pass the point of no return.
ringbridge_upgrade_no_way_back: false

# Further options of `ringbridge upgrade apply`, such as ["--timeout", "1200"].
ringbridge_upgrade_options: []
