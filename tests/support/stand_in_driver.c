/* A stand-in for the CUDA, OptiX and HIP libraries, with one card. Built by gpu_drivers.py.
 *
 * It starts only if it gets the access that the real drivers are documented to need. It can be listed and selected,
 * but cannot render: creating a context reports the state of the kernel cache and fails.
 * CUDA_STAND_IN_READS names one more file that it needs. With HIP_STAND_IN_CRASHES, the HIP driver crashes as it starts.
 * Its HIP card is a chip in the processor if HIP_STAND_IN_INTEGRATED is set. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { OK = 0, OPERATING_SYSTEM = 304, NOT_SUPPORTED = 801, CUDA_MAJOR = 75, HIP_INTEGRATED = 16, HIP_MAJOR = 23 };

static int opens(const char *path, int flags) {
  int file = open(path, flags, 0600);
  return file >= 0 && close(file) == 0;
}

static int reads_pci_devices(void) {
  glob_t found;
  int ok = 1;
  glob("/sys/bus/pci/devices/*/vendor", 0, NULL, &found);
  for (size_t i = 0; i < found.gl_pathc; i++) ok &= opens(found.gl_pathv[i], O_RDONLY);
  globfree(&found);
  return ok;
}

static int names_its_thread(void) {
  char path[64];
  snprintf(path, sizeof path, "/proc/self/task/%d/comm", gettid());
  return opens(path, O_WRONLY | O_CREAT | O_TRUNC);
}

static int listens(void) {
  struct sockaddr_un address = {AF_UNIX};
  snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "cuda-uvmfd-%d", gettid());
  int line = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
  return line >= 0 && bind(line, (struct sockaddr *)&address, sizeof address) == 0 && listen(line, 1) == 0 &&
         close(line) == 0;
}

static int shares_memory(void) {
  char name[64];
  snprintf(name, sizeof name, "/cuda.stand-in.%d", gettid());
  int memory = shm_open(name, O_RDWR | O_CREAT, 0600);
  return memory >= 0 && close(memory) == 0 && shm_unlink(name) == 0;
}

static int name_card(char *name, int size, const char *text) {
  snprintf(name, size, "%s", text);
  return OK;
}

static int select_card(int card) {
  char kernel[4096];
  snprintf(kernel, sizeof kernel, "%s/kernel", getenv("CUDA_CACHE_PATH"));
  const char *state = opens(kernel, O_RDONLY) ? "cached" : opens(kernel, O_WRONLY | O_CREAT) ? "compiled" : "lost";
  fprintf(stderr, "stand-in: card %d selected, kernel %s\n", card, state);
  return NOT_SUPPORTED;
}

int cuInit(unsigned flags) {
  const char *extra = getenv("CUDA_STAND_IN_READS");
  int ok = opens("/proc/self/maps", O_RDONLY) && opens("/proc/devices", O_RDONLY) &&
           opens("/proc/sys/vm/mmap_min_addr", O_RDONLY) && reads_pci_devices() && names_its_thread() && listens() &&
           shares_memory() && (!extra || opens(extra, O_RDONLY));
  return ok ? OK : OPERATING_SYSTEM;
}
int cuDriverGetVersion(int *version) { *version = 12080; return OK; }
int cuDeviceGetCount(int *count) { *count = 1; return OK; }
int cuDeviceGet(int *card, int number) { *card = number; return OK; }
int cuDeviceGetName(char *name, int size, int card) { return name_card(name, size, "Stand-in GeForce"); }
int cuDeviceGetAttribute(int *value, int which, int card) { *value = which == CUDA_MAJOR ? 8 : 0; return OK; }
int cuDevicePrimaryCtxGetState(int card, unsigned *flags, int *active) { *flags = *active = 0; return OK; }
int cuDevicePrimaryCtxSetFlags(int card, unsigned flags) { return OK; }
int cuDevicePrimaryCtxRetain(void **context, int card) { return select_card(card); }
int cuDevicePrimaryCtxRelease(int card) { return OK; }
int cuCtxCreate_v2(void **context, unsigned flags, int card) { return select_card(card); }
int cuCtxDestroy_v2(void *context) { return OK; }
int cuCtxPushCurrent_v2(void *context) { return NOT_SUPPORTED; }
int cuCtxPopCurrent_v2(void **context) { return NOT_SUPPORTED; }

int optixQueryFunctionTable(int abi, unsigned count, void *keys, void *values, void *table, size_t size) {
  char cache[4096];
  const char *folder = getenv("OPTIX_CACHE_PATH");
  snprintf(cache, sizeof cache, "%s/optix7cache.db", folder ? folder : "/nonexistent");
  return opens(cache, O_RDWR | O_CREAT) ? OK : NOT_SUPPORTED;
}

/* Like many consumer cards, this one needs an override to work with HIP. */
int hipInit(unsigned flags) {
  if (getenv("HIP_STAND_IN_CRASHES")) raise(SIGSEGV);
  return getenv("HSA_OVERRIDE_GFX_VERSION") && reads_pci_devices() ? OK : OPERATING_SYSTEM;
}
int hipDriverGetVersion(int *version) { *version = 60342131; return OK; }
int hipRuntimeGetVersion(int *version) { return hipDriverGetVersion(version); }
int hipGetDeviceCount(int *count) { *count = 1; return OK; }
int hipDeviceGetName(char *name, int size, int card) { return name_card(name, size, "Stand-in Radeon"); }
int hipDeviceGetAttribute(int *value, int which, int card) {
  *value = which == HIP_MAJOR ? 11 : which == HIP_INTEGRATED && getenv("HIP_STAND_IN_INTEGRATED");
  return OK;
}
int hipGetDeviceProperties(char *properties, int card) { memset(properties, 'x', 768); properties[767] = 0; return OK; }
int hipGetDevicePropertiesR0600(char *properties, int card) { memset(properties, 'x', 1408); properties[1407] = 0; return OK; }
int hipCtxCreate(void **context, unsigned flags, int card) { return select_card(card); }
int hipCtxDestroy(void *context) { return OK; }
