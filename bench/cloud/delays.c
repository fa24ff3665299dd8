// A library for LD_PRELOAD that slows down a server's disk and network.
//
// BENCH_DELAYS names a file with a `struct delays`, which the benchmark may rewrite at any time.
//
// Disk: fsync, fdatasync and a positioned write to a file opened with O_DSYNC still reach the real
// disk, but return no earlier than `sync_us` after they began.
//
// Network: whatever the server sends on a connection that it has accepted is held for
// `round_trip_us`. Every connection has one accepting end, so a request and its response together
// take one round trip. The sender is not blocked meanwhile.
//
// A server that sends only on connections that it has dialled, as omnikv's nodes do among themselves,
// would escape that rule. With BENCH_ONE_WAY_LINKS, those messages are held for half a round trip.
//
// The seccomp filter of ../sick/slow-disk.c is too coarse for delays of a millisecond.

#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

struct delays {
  uint32_t sync_us, round_trip_us;
};

static const volatile struct delays *delays;

static struct timespec time_after(uint32_t microseconds) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  long nanoseconds = time.tv_nsec + 1000L * microseconds;
  time.tv_sec += nanoseconds / 1000000000;
  time.tv_nsec = nanoseconds % 1000000000;
  return time;
}

// The disk

static long slow_call(long number, int fd, const void *bytes, size_t size, off_t offset) {
  struct timespec end = time_after(delays->sync_us);
  long result = syscall(number, fd, bytes, size, offset);
  while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &end, NULL) == EINTR) continue;
  return result;
}

int fsync(int fd) { return slow_call(SYS_fsync, fd, NULL, 0, 0); }

int fdatasync(int fd) { return slow_call(SYS_fdatasync, fd, NULL, 0, 0); }

ssize_t pwrite(int fd, const void *bytes, size_t size, off_t offset) {
  if (fcntl(fd, F_GETFL) & O_DSYNC) return slow_call(SYS_pwrite64, fd, bytes, size, offset);
  return syscall(SYS_pwrite64, fd, bytes, size, offset);
}

ssize_t pwrite64(int fd, const void *bytes, size_t size, off64_t offset) {
  return pwrite(fd, bytes, size, offset);
}

// The network

// A socket's priority holds its delay, in halves of a round trip. Unlike a table of descriptors,
// this mark passes to PostgreSQL's child processes, and disappears with the socket.
static const int ONE_WAY = 1, BOTH_WAYS = 2;
static int has_one_way_links;
static const int NO_SHUTDOWN = -1;

struct message {
  STAILQ_ENTRY(message) queue;
  struct timespec due;
  // A duplicate, which keeps the connection open if the server closes its own descriptor.
  int socket;
  int shutdown_mode;
  size_t size;
  char bytes[];
};

// Each process has its own queue, and starts a thread for it with its first message.
static struct {
  pthread_mutex_t mutex;
  STAILQ_HEAD(, message) messages;
  // Expires when the first message is due. It is -1 until the thread has started.
  int timer;
} outbox;

static void reset_outbox(void) {
  pthread_mutex_init(&outbox.mutex, NULL);
  STAILQ_INIT(&outbox.messages);
  outbox.timer = -1;
}

static void set_timer(const struct message *message) {
  struct itimerspec once = {.it_value = message->due};
  timerfd_settime(outbox.timer, TFD_TIMER_ABSTIME, &once, NULL);
}

// An error means that the connection is broken, which the server learns from its next read.
static void transmit(const struct message *message) {
  size_t sent = 0;
  while (sent < message->size) {
    long count = syscall(SYS_sendto, message->socket, message->bytes + sent, message->size - sent,
                         MSG_NOSIGNAL, NULL, 0);
    if (count < 0 && errno != EAGAIN) return;
    struct pollfd writable = {.fd = message->socket, .events = POLLOUT};
    if (count < 0) poll(&writable, 1, -1);
    else sent += count;
  }
  if (message->shutdown_mode != NO_SHUTDOWN)
    syscall(SYS_shutdown, message->socket, message->shutdown_mode);
}

static void *empty_outbox(void *) {
  uint64_t expirations;
  while (read(outbox.timer, &expirations, sizeof expirations) > 0) {
    pthread_mutex_lock(&outbox.mutex);
    struct message *message = STAILQ_FIRST(&outbox.messages);
    STAILQ_REMOVE_HEAD(&outbox.messages, queue);
    if (!STAILQ_EMPTY(&outbox.messages)) set_timer(STAILQ_FIRST(&outbox.messages));
    pthread_mutex_unlock(&outbox.mutex);
    transmit(message);
    close(message->socket);
    free(message);
  }
  err(1, "cannot read the timer of the emulated network");
}

// The thread blocks all signals, because they are meant for the server's own threads.
static void start_thread(void) {
  sigset_t all, previous;
  pthread_t thread;
  outbox.timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &previous);
  if (outbox.timer < 0 || pthread_create(&thread, NULL, empty_outbox, NULL) != 0)
    errx(1, "cannot start the emulated network");
  pthread_sigmask(SIG_SETMASK, &previous, NULL);
}

static ssize_t hold(int fd, int ways, const struct iovec *parts, int part_count, int shutdown_mode) {
  size_t size = 0;
  for (int at = 0; at < part_count; at++) size += parts[at].iov_len;
  struct message *message = malloc(sizeof *message + size);
  if (message == NULL || (message->socket = fcntl(fd, F_DUPFD_CLOEXEC, 0)) < 0)
    err(1, "cannot hold a message");
  message->due = time_after(delays->round_trip_us * ways / 2);
  message->shutdown_mode = shutdown_mode;
  message->size = 0;
  for (int at = 0; at < part_count; at++) {
    memcpy(message->bytes + message->size, parts[at].iov_base, parts[at].iov_len);
    message->size += parts[at].iov_len;
  }
  pthread_mutex_lock(&outbox.mutex);
  if (outbox.timer < 0) start_thread();
  if (STAILQ_EMPTY(&outbox.messages)) set_timer(message);
  STAILQ_INSERT_TAIL(&outbox.messages, message, queue);
  pthread_mutex_unlock(&outbox.mutex);
  return size;
}

// Returns 0 for a file, and for a socket without a delay.
static int ways_of(int fd) {
  int priority = 0, previous_errno = errno;
  socklen_t size = sizeof priority;
  getsockopt(fd, SOL_SOCKET, SO_PRIORITY, &priority, &size);
  errno = previous_errno;
  return priority;
}

int accept4(int listener, __SOCKADDR_ARG address, socklen_t *size, int flags) {
  int fd = syscall(SYS_accept4, listener, address.__sockaddr__, size, flags);
  if (fd >= 0) setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &BOTH_WAYS, sizeof BOTH_WAYS);
  return fd;
}

int accept(int listener, __SOCKADDR_ARG address, socklen_t *size) {
  return accept4(listener, address, size, 0);
}

int connect(int fd, __CONST_SOCKADDR_ARG address, socklen_t size) {
  if (has_one_way_links) setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &ONE_WAY, sizeof ONE_WAY);
  return syscall(SYS_connect, fd, address.__sockaddr__, size);
}

ssize_t writev(int fd, const struct iovec *parts, int part_count) {
  int ways = ways_of(fd);
  if (ways > 0) return hold(fd, ways, parts, part_count, NO_SHUTDOWN);
  return syscall(SYS_writev, fd, parts, part_count);
}

ssize_t write(int fd, const void *bytes, size_t size) {
  struct iovec part = {(void *)bytes, size};
  int ways = ways_of(fd);
  if (ways > 0) return hold(fd, ways, &part, 1, NO_SHUTDOWN);
  return syscall(SYS_write, fd, bytes, size);
}

ssize_t send(int fd, const void *bytes, size_t size, int flags) {
  struct iovec part = {(void *)bytes, size};
  int ways = ways_of(fd);
  if (ways > 0) return hold(fd, ways, &part, 1, NO_SHUTDOWN);
  return syscall(SYS_sendto, fd, bytes, size, flags, NULL, 0);
}

int shutdown(int fd, int mode) {
  int ways = ways_of(fd);
  return ways > 0 ? hold(fd, ways, NULL, 0, mode) : syscall(SYS_shutdown, fd, mode);
}

__attribute__((constructor)) static void load(void) {
  const char *path = getenv("BENCH_DELAYS");
  int fd = path == NULL ? -1 : open(path, O_RDONLY);
  delays = mmap(NULL, sizeof *delays, PROT_READ, MAP_SHARED, fd, 0);
  if (delays == MAP_FAILED) errx(1, "cannot read the file in BENCH_DELAYS");
  close(fd);
  has_one_way_links = getenv("BENCH_ONE_WAY_LINKS") != NULL;
  // By default, Linux lets each sleep last 50 µs longer.
  prctl(PR_SET_TIMERSLACK, 1);
  reset_outbox();
  pthread_atfork(NULL, NULL, reset_outbox);
}
