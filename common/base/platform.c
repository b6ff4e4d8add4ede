#include "common/base/platform.h"

#include <fcntl.h>
#include <locale.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/base/prelude.h"

/* macOS has no memory files, so the screen's buffer and the schemas for protoc can reach its disk.
 * The output of credential_process and the unmasked parts of a bundle cannot, because they pass
 * through pipes. */
int platform_anonymous_file(void)
{
#ifdef MFD_CLOEXEC
    int memory_fd = memfd_create("barnabas", MFD_CLOEXEC);
    if (memory_fd >= 0 || errno != ENOSYS) {
        return memory_fd;
    }
#endif
    FILE *file = tmpfile();
    if (file == NULL) {
        return -1;
    }
    int fd = fcntl(fileno(file), F_DUPFD_CLOEXEC, 0);
    fclose(file);
    return fd;
}

#ifdef __APPLE__
#include <libproc.h>
#include <mach-o/dyld.h>

char *platform_dirname(char *path)
{
    static char current[] = ".";
    char parent[PATH_MAX];
    if (dirname_r(path, parent) == NULL) {
        *strrchr(path, '/') = '\0'; /* The parent is too long, which its user will report. */
        return path;
    }
    return path[0] == '\0' ? current : memcpy(path, parent, strlen(parent) + 1);
}

#undef fsync
int platform_fsync(int fd)
{
    int result = fcntl(fd, F_FULLFSYNC);
    /* Pipes and some file systems lack the operation, and report that in several ways. */
    return result == 0 || errno == EIO || errno == ENOSPC || errno == EDQUOT ? result : fsync(fd);
}

void platform_closefrom(int first_fd)
{
    for (int fd = getdtablesize() - 1; fd >= first_fd; fd--) {
        close(fd);
    }
}

void platform_prepare_console(void)
{
    /* Terminals and scripts name locales that macOS may lack, such as en_DE.UTF-8 and C.UTF-8. */
    if (setlocale(LC_ALL, "") == NULL) {
        setlocale(LC_CTYPE, "UTF-8");
    }
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur < OPEN_MAX) {
        files.rlim_cur = MIN(files.rlim_max, OPEN_MAX);
        setrlimit(RLIMIT_NOFILE, &files);
    }
}

/* kqueue and poll() reject /dev/tty, but accept the device that it stands for. */
const char *platform_terminal_path(void)
{
    static char path[PATH_MAX];
    struct proc_bsdinfo self;
    bool has_terminal = proc_pidinfo(getpid(), PROC_PIDTBSDINFO, 0, &self, sizeof self) > 0 &&
                        (dev_t)self.e_tdev != NODEV;
    const char *name = has_terminal ? devname((dev_t)self.e_tdev, S_IFCHR) : NULL;
    snprintf(path, sizeof path, "/dev/%s", name != NULL ? name : "tty");
    return path;
}

const unsigned char *platform_build_id(size_t *size_bytes)
{
    const struct mach_header_64 *program = (const void *)_dyld_get_image_header(0);
    const struct uuid_command *command = (const void *)(program + 1);
    for (uint32_t i = 1; i < program->ncmds && command->cmd != LC_UUID; i++) {
        command = (const void *)((const char *)command + command->cmdsize);
    }
    *size_bytes = command->cmd == LC_UUID ? sizeof command->uuid : 0;
    return command->uuid;
}

void platform_spawn_pass(posix_spawn_file_actions_t *files, int fd, int child_fd)
{
    posix_spawn_file_actions_adddup2(files, fd, child_fd);
    posix_spawn_file_actions_addinherit_np(files, child_fd);
}

void platform_spawn_close_others(posix_spawn_file_actions_t *files, posix_spawnattr_t *attributes)
{
    posix_spawnattr_setflags(attributes, POSIX_SPAWN_CLOEXEC_DEFAULT);
    for (int fd = 0; fd <= STDERR_FILENO; fd++) {
        posix_spawn_file_actions_addinherit_np(files, fd);
    }
}

void platform_limit_child(UNUSED pid_t pid, UNUSED int resource, UNUSED rlim_t limit)
{
}

#else
#include <link.h>

void platform_prepare_console(void)
{
    setlocale(LC_ALL, "");
}

const char *platform_terminal_path(void)
{
    return "/dev/tty";
}

static const unsigned char *note_value(const ElfW(Nhdr) * note)
{
    return (const unsigned char *)(note + 1) + roundup(note->n_namesz, 4U);
}

/* The first object is the program. elf(5) describes its notes. */
static int find_build_id(struct dl_phdr_info *object, UNUSED size_t size, void *found)
{
    FOR_EACH(segment, object->dlpi_phdr, object->dlpi_phnum) {
        uintptr_t at = object->dlpi_addr + segment->p_vaddr;
        for (uintptr_t end = at + segment->p_memsz; segment->p_type == PT_NOTE && at < end;) {
            const ElfW(Nhdr) *note = (const void *)at;
            if (note->n_type == NT_GNU_BUILD_ID) {
                *(const ElfW(Nhdr) **)found = note;
            }
            at = (uintptr_t)note_value(note) + roundup(note->n_descsz, 4U);
        }
    }
    return 1;
}

const unsigned char *platform_build_id(size_t *size_bytes)
{
    const ElfW(Nhdr) *note = NULL;
    dl_iterate_phdr(find_build_id, &note);
    *size_bytes = note != NULL ? note->n_descsz : 0;
    return note != NULL ? note_value(note) : NULL;
}

void platform_spawn_pass(posix_spawn_file_actions_t *files, int fd, int child_fd)
{
    posix_spawn_file_actions_adddup2(files, fd, child_fd);
}

void platform_spawn_close_others(posix_spawn_file_actions_t *files,
                                 UNUSED posix_spawnattr_t *attributes)
{
    posix_spawn_file_actions_addclosefrom_np(files, STDERR_FILENO + 1);
}

void platform_limit_child(pid_t pid, int resource, rlim_t limit)
{
    /* This fails only if the process has ended or already has a lower limit. */
    prlimit(pid, (__rlimit_resource_t)resource, &(struct rlimit){limit, limit}, NULL);
}
#endif
