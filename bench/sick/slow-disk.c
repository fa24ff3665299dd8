// Runs a command whose disks can be slowed down, and those of all its descendants.
//
//	slow-disk CONTROL_DIRECTORY COMMAND [ARGUMENT...]
//
// While the file CONTROL_DIRECTORY/PID exists, each sync of process PID first waits for as many
// milliseconds as the file says. Removing the file ends the waits. The first delayed sync creates
// PID.delayed, which proves that the fault reached the process.
//
// A sync is fsync, fdatasync, or a positioned write to a file opened with O_DSYNC. A seccomp filter
// reports these calls to a supervisor process, so the delay also reaches static programs such as
// etcd, and holds only the calling thread. This needs Linux 5.19, but not root.

#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// Without this flag, each signal that Go sends to preempt a thread would restart the delay.
#ifndef SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
#define SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV (1UL << 5)
#endif

#define MAX_WAITS 1024
#define POLL_MS 5
#define REPORT(call) \
  BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 1), BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF)

static const char *control;
static int listener;
static struct {
  __u64 id;
  long process, end_ms;
} waits[MAX_WAITS];
static int wait_count;

static long now_ms(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

// Returns the number from the first line of the file that matches `format`, or else 0.
static long read_number(const char *path, const char *format) {
  FILE *file = fopen(path, "r");
  if (!file) return 0;
  char line[256];
  long number = 0;
  while (fgets(line, sizeof line, file) && sscanf(line, format, &number) != 1) continue;
  fclose(file);
  return number;
}

static long delay_ms(long process) {
  char path[4096];
  snprintf(path, sizeof path, "%s/%ld", control, process);
  return read_number(path, "%ld");
}

static long process_of(unsigned thread) {
  char path[64];
  snprintf(path, sizeof path, "/proc/%u/status", thread);
  return read_number(path, "Tgid: %ld");
}

static int is_sync(const struct seccomp_notif *call) {
  if (call->data.nr == SYS_fsync || call->data.nr == SYS_fdatasync) return 1;
  char path[64];
  snprintf(path, sizeof path, "/proc/%u/fdinfo/%d", call->pid, (int)call->data.args[0]);
  return (read_number(path, "flags: %lo") & O_DSYNC) != 0;
}

// Lets the kernel execute the call. This fails harmlessly if the caller was killed meanwhile.
static void resume(__u64 id) {
  struct seccomp_notif_resp response = {.id = id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
  ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
}

static void receive(void) {
  struct seccomp_notif call = {0};
  if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) != 0) return;
  long process = process_of(call.pid), ms = delay_ms(process);
  if (ms == 0 || !is_sync(&call)) {
    resume(call.id);
    return;
  }
  if (wait_count == MAX_WAITS) errx(1, "more than %d syncs are waiting", MAX_WAITS);
  waits[wait_count].id = call.id;
  waits[wait_count].process = process;
  waits[wait_count++].end_ms = now_ms() + ms;
  char path[4096];
  snprintf(path, sizeof path, "%s/%ld.delayed", control, process);
  close(open(path, O_WRONLY | O_CREAT, 0600));
}

static void supervise(void) {
  for (;;) {
    struct pollfd calls = {.fd = listener, .events = POLLIN};
    if (poll(&calls, 1, wait_count > 0 ? POLL_MS : -1) > 0) receive();
    for (int at = wait_count - 1; at >= 0; at--) {
      if (now_ms() < waits[at].end_ms && delay_ms(waits[at].process) > 0) continue;
      resume(waits[at].id);
      waits[at] = waits[--wait_count];
    }
  }
}

int main(int argc, char **argv) {
  if (argc < 3) errx(2, "usage: slow-disk CONTROL_DIRECTORY COMMAND [ARGUMENT...]");
  control = argv[1];
  struct sock_filter rules[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
      REPORT(SYS_fsync),
      REPORT(SYS_fdatasync),
      REPORT(SYS_pwrite64),
      REPORT(SYS_pwritev),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  };
  struct sock_fprog filter = {.len = sizeof rules / sizeof *rules, .filter = rules};
  if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) err(1, "prctl");
  unsigned long flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
  listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &filter);
  if (listener < 0) err(1, "cannot install the seccomp filter");
  // The command keeps this process id, so it gets the caller's signals. The supervisor leaves the
  // process group, because the command still syncs while it cleans up after Ctrl-C.
  pid_t command = getpid(), supervisor = fork();
  if (supervisor < 0) err(1, "fork");
  if (supervisor == 0) {
    setsid();
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() == command) supervise();
    return 0;
  }
  execvp(argv[2], argv + 2);
  err(1, "cannot run %s", argv[2]);
}
