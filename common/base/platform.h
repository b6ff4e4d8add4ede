/* What differs between Linux and macOS, where only the console runs. No other C file tests for
 * macOS. Prefer a function that POSIX, libuv or OpenSSL has on both systems to a new entry here. */
#pragma once

#include <spawn.h>
#include <stddef.h>
#include <sys/resource.h>

#ifdef __APPLE__
/* common/macos.cmake includes this header in every file, so that these names have the meaning that
 * they have on Linux. */
#include <ctype.h>
#include <libgen.h>
#include <libkern/OSByteOrder.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>
#include <uuid/uuid.h>
#include <xlocale.h>

extern char **environ;

#define explicit_bzero(data, size) memset_s(data, size, 0, size)
#define MAP_STACK                  0
#define st_ctim                    st_ctimespec
#define TCP_KEEPIDLE               TCP_KEEPALIVE
#ifndef htobe64
#define htobe64 OSSwapHostToBigInt64
#define be64toh OSSwapBigToHostInt64
#endif

/* The system library has unrelated functions with these names. */
#define thread_start barnabas_thread_start
#define uuid_parse   barnabas_uuid_parse

/* macOS would take each byte of a UTF-8 sequence for a character: the end of "à" for a space. */
#define isalnum(c) isalnum_l(c, LC_C_LOCALE)
#define isalpha(c) isalpha_l(c, LC_C_LOCALE)
#define islower(c) islower_l(c, LC_C_LOCALE)
#define ispunct(c) ispunct_l(c, LC_C_LOCALE)
#define isspace(c) isspace_l(c, LC_C_LOCALE)
#define isupper(c) isupper_l(c, LC_C_LOCALE)
#define tolower(c) tolower_l(c, LC_C_LOCALE)
#define toupper(c) toupper_l(c, LC_C_LOCALE)

/* The system's dirname() returns a buffer that the next call overwrites. */
#define dirname platform_dirname
char *platform_dirname(char *path);
/* The system's fsync() leaves the data in the drive's cache. */
#define fsync platform_fsync
int platform_fsync(int fd);
#define closefrom platform_closefrom
void platform_closefrom(int first_fd);

/* The format of a descriptor's path. On macOS, the opened file shares the descriptor's offset. */
#define PLATFORM_FD_PATH "/dev/fd/%d"
enum { PLATFORM_MAXRSS_PER_KIB = 1024 }; /* The unit of getrusage()'s ru_maxrss. */
#else
#define PLATFORM_FD_PATH "/proc/self/fd/%d"
enum { PLATFORM_MAXRSS_PER_KIB = 1 };
#endif

/* Adopts the user's locale. On macOS, it also raises the limit of 256 open files. */
void platform_prepare_console(void);
/* Returns a static path of the controlling terminal, whose descriptors can be polled. */
const char *platform_terminal_path(void);
/* Returns the close-on-exec descriptor of a new file without a name, or -1 with errno set. The file
 * is on disk unless the system has memory files, so pass passwords through a pipe instead. */
int platform_anonymous_file(void);
/* Returns the linker's static identifier of this program, and sets its size, which may be 0. */
const unsigned char *platform_build_id(size_t *size_bytes);

/* Gives a child the close-on-exec descriptor `fd` as `child_fd`, which may be the same number. */
void platform_spawn_pass(posix_spawn_file_actions_t *files, int fd, int child_fd);
/* Gives a child only the descriptors 0 to 2. It may replace the flags of `attributes`. */
void platform_spawn_close_others(posix_spawn_file_actions_t *files, posix_spawnattr_t *attributes);
/* Lowers a resource limit of a running child. macOS cannot, so the caller also needs a deadline. */
void platform_limit_child(pid_t pid, int resource, rlim_t limit);
