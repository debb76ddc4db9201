// Preloaded into a node: its PCI device is the interface SHARED_MTU_NIC, driven by af_packet, with
// two rules of DPDK's mlx5. The MTU that a port is configured with becomes the kernel's too. And a
// frame that is larger than a buffer needs the scatter offload.
#include <dlfcn.h>
#include <rte_eal.h>
#include <rte_ethdev.h>
#include <rte_flow.h>
#include <stdio.h>
#include <stdlib.h>

static FILE* open_kernels_mtu(const char* mode) {
  char path[100];
  snprintf(path, sizeof(path), "/sys/class/net/%s/mtu", getenv("SHARED_MTU_NIC"));
  FILE* file = fopen(path, mode);
  if (file == NULL) abort();
  return file;
}

int rte_eal_init(int argc, char** argv) {
  static char device[100];
  static char no_pci[] = "--no-pci";
  char* words[32] = {argv[0], no_pci};
  snprintf(device, sizeof(device), "--vdev=net_af_packet0,iface=%s", getenv("SHARED_MTU_NIC"));
  if (argc >= 30) abort();
  for (int i = 1; i < argc; ++i) words[i + 1] = strstr(argv[i], "--allow=") ? device : argv[i];
  int (*real)(int, char**);
  *(void**)&real = dlsym(RTLD_NEXT, __func__);
  return real(argc + 1, words);
}

int rte_eth_dev_get_port_by_name(const char* name, uint16_t* port_id) {
  *port_id = 0;
  return strchr(name, ':') != NULL ? 0 : -ENODEV;
}

int rte_eth_dev_info_get(uint16_t port_id, struct rte_eth_dev_info* dev_info) {
  int (*real)(uint16_t, struct rte_eth_dev_info*);
  *(void**)&real = dlsym(RTLD_NEXT, __func__);
  const int result = real(port_id, dev_info);
  dev_info->rx_offload_capa |= RTE_ETH_RX_OFFLOAD_SCATTER;
  return result;
}

int rte_eth_dev_get_mtu(uint16_t port_id __rte_unused, uint16_t* mtu) {
  FILE* file = open_kernels_mtu("r");
  const int count = fscanf(file, "%hu", mtu);
  fclose(file);
  return count == 1 ? 0 : -EIO;
}

int rte_eth_dev_configure(uint16_t port_id, uint16_t nb_rx_queue, uint16_t nb_tx_queue,
                          const struct rte_eth_conf* eth_conf) {
  const unsigned mtu = eth_conf->rxmode.mtu == 0 ? RTE_ETHER_MTU : eth_conf->rxmode.mtu;
  const int scatters = (eth_conf->rxmode.offloads & RTE_ETH_RX_OFFLOAD_SCATTER) != 0;
  if (mtu > RTE_MBUF_DEFAULT_DATAROOM && !scatters) return -ENOSPC;
  FILE* file = open_kernels_mtu("w");
  fprintf(file, "%u", mtu);
  if (fclose(file) != 0) return -EIO;
  const struct rte_eth_conf plain = {0};
  int (*real)(uint16_t, uint16_t, uint16_t, const struct rte_eth_conf*);
  *(void**)&real = dlsym(RTLD_NEXT, __func__);
  return real(port_id, nb_rx_queue, nb_tx_queue, &plain);
}

// af_packet leaves the kernel its traffic anyway.
int rte_flow_isolate(uint16_t port_id __rte_unused, int set __rte_unused,
                     struct rte_flow_error* error __rte_unused) {
  return 0;
}

struct rte_flow* rte_flow_create(uint16_t port_id __rte_unused,
                                 const struct rte_flow_attr* attr __rte_unused,
                                 const struct rte_flow_item pattern[] __rte_unused,
                                 const struct rte_flow_action actions[] __rte_unused,
                                 struct rte_flow_error* error __rte_unused) {
  static char rule;
  return (struct rte_flow*)&rule;
}
