# Every 10 seconds, taint each NotReady node whose BMC reports that the machine is off.
while sleep 10; do
  for node in $("$KUBECTL" get nodes --no-headers | awk '$2 ~ /^NotReady/ { print $1 }'); do
    for bmc in $BMCS; do
      [ "${bmc%%=*}" = "$node" ] || continue
      address=${bmc#*=}
      if "$IPMITOOL" -I lanplus -H "${address%:*}" -p "${address##*:}" -U "$IPMI_USER" -E power status | grep -q 'is off'; then
        "$KUBECTL" taint node "$node" --overwrite node.kubernetes.io/out-of-service=nodeshutdown:NoExecute >&2
      fi
    done
  done
done
