package ipmibmc

import "github.com/nodefence/nodefence/test/lab"

// SupermicroGUID returns a system GUID that is unrelated to the machine's UUID. On the wire, it has four characters, "MS", a MAC
// address that ends in macSuffix, and four zeros.
//
// The layout is that of the ipmitool output quoted in puppetlabs-toy-chest/razor-server 0a85aab2, lib/razor/ipmi.rb. The vendor is
// inferred from the MAC address there. That current boards send such a GUID is also an inference, because no recording shows it.
func SupermicroGUID(macSuffix byte) lab.UUID {
	return lab.UUID{'4', '1', '0', '1', 'M', 'S', 0x00, 0x00, 0x5e, 0x00, 0x53, macSuffix}.Swapped()
}
