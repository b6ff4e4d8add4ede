#include "common/base/crash.h"

#include <dependencies.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <unistd.h>
#if HAVE_BACKTRACE
#include <backtrace.h>
#else
#include <execinfo.h>
#endif

#include "common/base/platform.h"
#include "common/base/version.h"

enum { SIGNAL_STACK_BYTES = 256 << 10, FRAMES_MAX = 64, REPORT_TIMEOUT_S = 5, BUILD_ID_BYTES = 32 };

/* A stored summary is this marker and the text, padded with zeros to CRASH_SUMMARY_BYTES. */
#define SUMMARY_MAGIC "\377crash\377"

static const int fatal_signals[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP, SIGSYS};
static const char *const signal_names[NSIG] = {
    [SIGSEGV] = "SEGV", [SIGBUS] = "BUS",   [SIGFPE] = "FPE", [SIGILL] = "ILL",
    [SIGABRT] = "ABRT", [SIGTRAP] = "TRAP", [SIGSYS] = "SYS"};

static struct {
    const char *program; /* NULL until crash_install(). */
    sigset_t fatal;
    bool handles_abort;
    pthread_key_t stack_key;
    char build_id[2 * BUILD_ID_BYTES + 1];
    atomic_int signal; /* The first fatal signal, or 0. */
    int frame_count;
    char summary[CRASH_SUMMARY_BYTES];
    char summary_path[PATH_MAX];
    char program_file[32];
} crash = {.build_id = "unknown"};

static _Thread_local const char *abort_message;
static _Thread_local volatile sig_atomic_t is_reporting;

__attribute__((format(printf, 1, 2))) static void print_line(const char *format, ...)
{
    char line[1024];
    va_list args;
    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    size_t size = strlen(line);
    line[size++] = '\n';
    UNUSED ssize_t written = write(STDERR_FILENO, line, size);
}

static const char *file_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash != NULL ? slash + 1 : path;
}

/* Without symbols or libbacktrace, as on RHEL and macOS, a frame is only an offset, such as
 * barnabasd+0x5d1f3. With the symbols of the same build, `addr2line -fipe /usr/bin/barnabasd
 * 0x5d1f3` resolves it. */
static int print_frame(uintptr_t pc, const char *file, int line, const char *function)
{
    Dl_info object = {.dli_fname = "?"};
    dladdr((void *)pc, &object);
    print_line("  #%d %s+0x%" PRIxPTR " %s (%s:%d)", crash.frame_count, file_name(object.dli_fname),
               pc - (uintptr_t)object.dli_fbase, function != NULL ? function : "?",
               file != NULL ? file_name(file) : "?", line);
    size_t used = strlen(crash.summary);
    if (function == NULL) {
        snprintf(crash.summary + used, sizeof crash.summary - used, " %s+0x%" PRIxPTR,
                 file_name(object.dli_fname), pc - (uintptr_t)object.dli_fbase);
    } else {
        snprintf(crash.summary + used, sizeof crash.summary - used, " %s:%d", function, line);
    }
    return ++crash.frame_count >= FRAMES_MAX;
}

#if HAVE_BACKTRACE
/* A frame without symbols is still printed, with its offset. */
static void ignore_error(UNUSED void *ctx, UNUSED const char *message, UNUSED int errnum)
{
}

static void take_symbol(void *function, UNUSED uintptr_t pc, const char *name,
                        UNUSED uintptr_t start, UNUSED uintptr_t size)
{
    *(const char **)function = name;
}

static int print_named_frame(void *state, uintptr_t pc, const char *file, int line,
                             const char *function)
{
    if (pc == UINTPTR_MAX) {
        return 1; /* The caller of the thread's first function. */
    }
    if (function == NULL) { /* Clang's -g1 names only the functions that have inlined calls. */
        backtrace_syminfo(state, pc, take_symbol, ignore_error, &function);
    }
    return print_frame(pc, file, line, function);
}

static int describe_frame(void *state, uintptr_t pc)
{
    int count = crash.frame_count;
    int is_last = backtrace_pcinfo(state, pc, print_named_frame, ignore_error, state);
    return crash.frame_count > count ? is_last : print_named_frame(state, pc, NULL, 0, NULL);
}

/* It is inlined, so that exactly one frame, that of the signal handler, is left out. */
__attribute__((always_inline)) static inline void print_stack(void)
{
    struct backtrace_state *state = backtrace_create_state(
        crash.program_file[0] != '\0' ? crash.program_file : NULL, 0, ignore_error, NULL);
    if (state != NULL) {
        backtrace_simple(state, 1, describe_frame, ignore_error, state);
    }
}
#else
__attribute__((always_inline)) static inline void print_stack(void)
{
    void *frames[FRAMES_MAX];
    int count = backtrace(frames, FRAMES_MAX);
    for (int i = 1; i < count; i++) {
        /* Frame 2 was interrupted. Each later address is that of the instruction after a call. */
        print_frame((uintptr_t)frames[i] - (i > 2), NULL, 0, NULL);
    }
}
#endif

static void set_handler(int number, void (*handler)(int))
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, number);
    signal(number, handler);
    pthread_sigmask(SIG_UNBLOCK, &set, NULL);
}

static _Noreturn void end_process(UNUSED int ignored)
{
    set_handler(crash.signal, SIG_DFL);
    raise(crash.signal);
    _exit(128 + crash.signal); /* Process 1 of a container cannot signal itself. */
}

static void on_fatal_signal(int number, siginfo_t *info, UNUSED void *context)
{
    int none = 0;
    if (!atomic_compare_exchange_strong(&crash.signal, &none, number)) {
        while (!is_reporting) {
            pause(); /* The thread that failed first ends the process. */
        }
        end_process(0);
    }
    is_reporting = true;
    set_handler(SIGPIPE, SIG_IGN);
    set_handler(SIGALRM, end_process);
    alarm(REPORT_TIMEOUT_S);
    char thread[16] = "";
    pthread_getname_np(pthread_self(), thread, sizeof thread);
    print_line("%s %s crashed: SIG%s in thread %s; build id %s", crash.program, version_string(),
               signal_names[number], thread, crash.build_id);
    if (abort_message != NULL) {
        print_line("  %s", abort_message);
    } else if (info->si_code > 0) {
        print_line("  fault address %p", info->si_addr);
    } else if (info->si_pid != getpid()) {
        print_line("  sent by process %d", (int)info->si_pid);
    }
    snprintf(crash.summary, sizeof crash.summary,
             SUMMARY_MAGIC "SIG%s in version %s; stack:", signal_names[number], version_string());
    print_stack();
    print_line("Please report this; see \"Reporting a bug\" in the README.");
    int fd = open(crash.summary_path, O_WRONLY | O_APPEND | O_CLOEXEC);
    UNUSED ssize_t written = fd >= 0 ? write(fd, crash.summary, sizeof crash.summary) : 0;
    end_process(0);
}

static void free_signal_stack(void *memory)
{
    sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
    munmap(memory, SIGNAL_STACK_BYTES);
}

void crash_prepare_thread(void)
{
    if (crash.program == NULL) {
        return;
    }
    pthread_sigmask(SIG_UNBLOCK, &crash.fatal, NULL);
    stack_t stack;
    if (sigaltstack(NULL, &stack) != 0 || !(stack.ss_flags & SS_DISABLE)) {
        return; /* A sanitizer has provided the stack. */
    }
    /* Without this memory, only a stack overflow goes unreported. */
    void *memory = mmap(NULL, SIGNAL_STACK_BYTES, PROT_READ | PROT_WRITE,
                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
    if (memory != MAP_FAILED) {
        sigaltstack(&(stack_t){.ss_sp = memory, .ss_size = SIGNAL_STACK_BYTES}, NULL);
        pthread_setspecific(crash.stack_key, memory);
    }
}

void crash_install(const char *program)
{
    struct sigaction action = {.sa_sigaction = on_fatal_signal,
                               .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER};
    crash.program = program;
#if !HAVE_BACKTRACE
    backtrace(&(void *){NULL}, 1); /* The first call loads a library, which a handler must not. */
#endif
    pthread_key_create(&crash.stack_key, free_signal_stack);
    size_t id_bytes;
    const unsigned char *id = platform_build_id(&id_bytes);
    for (size_t i = 0; i < id_bytes && i < BUILD_ID_BYTES; i++) {
        snprintf(crash.build_id + 2 * i, 3, "%02x", id[i]);
    }
    FOR_EACH(number, fatal_signals, ARRAY_LENGTH(fatal_signals)) {
        struct sigaction before;
        if (sigaction(*number, NULL, &before) == 0 && before.sa_handler == SIG_DFL) {
            sigaction(*number, &action, NULL);
            crash.handles_abort |= *number == SIGABRT;
        }
        sigaddset(&crash.fatal, *number);
    }
    crash_prepare_thread();
}

void crash_set_program_file(const char *path)
{
    snprintf(crash.program_file, sizeof crash.program_file, PLATFORM_FD_PATH,
             open(path, O_RDONLY | O_CLOEXEC));
}

bool crash_set_message(const char *message)
{
    abort_message = message;
    return crash.handles_abort;
}

void crash_set_summary_file(const char *dir, const char *name)
{
    snprintf(crash.summary_path, sizeof crash.summary_path, "%s/%s", dir, name);
}

void crash_take_summary(struct bytes *content, char out[CRASH_SUMMARY_BYTES])
{
    out[0] = '\0';
    for (; content->size >= CRASH_SUMMARY_BYTES; content->size -= CRASH_SUMMARY_BYTES) {
        const char *stored = (const char *)content->data + content->size - CRASH_SUMMARY_BYTES;
        if (stored[CRASH_SUMMARY_BYTES - 1] != '\0' ||
            memcmp(stored, SUMMARY_MAGIC, strlen(SUMMARY_MAGIC)) != 0) {
            return;
        }
        snprintf(out, CRASH_SUMMARY_BYTES, "%s", stored + strlen(SUMMARY_MAGIC));
    }
}
