# shellcheck shell=dash
# The part of the launcher of boot_check.py between common.sh and the call of Python.

PATH=$PATH:/usr/bin:/bin
# Without this file, a change of the runlevel would repeat the check while cman runs.
if [ "$1" = start ] || [ "$1" = detach ]; then
    [ ! -d /var/lock/subsys ] || : > /var/lock/subsys/ringbridge-boot
fi
