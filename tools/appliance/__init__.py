"""The appliance on one machine: see tools/quickstart."""
