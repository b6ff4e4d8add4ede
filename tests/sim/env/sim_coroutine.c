/* Fibers give each job its own stack, so that blocking code can be suspended while virtual time
 * advances. Switches use _setjmp, which avoids a signal-mask system call, except under sanitizers,
 * which need ucontext.
 *
 * Fibers are reused. The outermost frame never returns, so no sanitizer poisoning is left on the
 * stack. A guard page catches stack overflows. */
#undef _FORTIFY_SOURCE /* The fortified longjmp rejects jumps to another stack. */
#include <setjmp.h>
#include <stdint.h>
#include <sys/mman.h>
#include <ucontext.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "tests/sim/env/sim_internal.h"

#if defined(__SANITIZE_ADDRESS__)
#define FIBER_ASAN 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define FIBER_ASAN 1
#endif
#endif
#if defined(__SANITIZE_THREAD__)
#define FIBER_TSAN 1
#elif defined(__has_feature)
#if __has_feature(thread_sanitizer)
#define FIBER_TSAN 1
#endif
#endif

#ifdef FIBER_ASAN
#include <sanitizer/common_interface_defs.h>
#endif
#ifdef FIBER_TSAN
#include <sanitizer/tsan_interface.h>
#endif

/* The guard is a whole number of pages also on arm64, whose pages may have 64 KiB. */
enum { GUARD_BYTES = 64 * 1024, STACK_BYTES = 512 * 1024 };

struct fiber_context {
    ucontext_t context;
    jmp_buf jump;
    bool left; /* True once _setjmp has saved this context in `jump`. */
};

struct sim_fiber {
    struct fiber_context own;
    struct fiber_context caller;
    uint8_t *map;
    void (*run)(void *arg); /* The function that the fiber runs next; NULL makes it exit. */
    void *arg;
    bool running; /* `run` has started and not returned. */
    bool returned;
#ifdef FIBER_ASAN
    void *fake_stack;
    const void *caller_stack;
    size_t caller_stack_size;
#endif
#ifdef FIBER_TSAN
    void *tsan_own;
    void *tsan_caller;
#endif
};

static void switch_context(struct fiber_context *from, struct fiber_context *to)
{
#if defined(FIBER_ASAN) || defined(FIBER_TSAN)
    int rc = swapcontext(&from->context, &to->context);
    ASSERT(rc == 0);
#else
    from->left = true;
    if (_setjmp(from->jump) == 0) {
        if (to->left) {
            _longjmp(to->jump, 1);
        }
        setcontext(&to->context);
        UNREACHABLE("setcontext failed to switch to a fiber");
    }
#endif
}

static void enter(struct sim_fiber *f)
{
#ifdef FIBER_ASAN
    void *fake = NULL;
    __sanitizer_start_switch_fiber(&fake, f->map + GUARD_BYTES, STACK_BYTES);
#endif
#ifdef FIBER_TSAN
    f->tsan_caller = __tsan_get_current_fiber();
    __tsan_switch_to_fiber(f->tsan_own, 0);
#endif
    switch_context(&f->caller, &f->own);
#ifdef FIBER_ASAN
    __sanitizer_finish_switch_fiber(fake, NULL, NULL);
#endif
}

static void leave(struct sim_fiber *f, bool exiting)
{
#ifdef FIBER_ASAN
    __sanitizer_start_switch_fiber(exiting ? NULL : &f->fake_stack, f->caller_stack,
                                   f->caller_stack_size);
#else
    (void)exiting;
#endif
#ifdef FIBER_TSAN
    __tsan_switch_to_fiber(f->tsan_caller, 0);
#endif
    switch_context(&f->own, &f->caller);
#ifdef FIBER_ASAN
    __sanitizer_finish_switch_fiber(f->fake_stack, &f->caller_stack, &f->caller_stack_size);
#endif
}

static void fiber_main(unsigned low, unsigned high)
{
    struct sim_fiber *f = (struct sim_fiber *)((uintptr_t)low | (uintptr_t)high << 32);
#ifdef FIBER_ASAN
    __sanitizer_finish_switch_fiber(NULL, &f->caller_stack, &f->caller_stack_size);
#endif
    while (f->run != NULL) {
        f->run(f->arg);
        f->returned = true;
        leave(f, false);
    }
    leave(f, true);
    UNREACHABLE("a fiber was resumed after it exited");
}

struct sim_fiber *sim_fiber_new(void)
{
    struct sim_fiber *f = mem_zalloc(sizeof *f);
    f->map = mmap(NULL, GUARD_BYTES + STACK_BYTES, PROT_READ | PROT_WRITE,
                  MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    ASSERT(f->map != MAP_FAILED);
    int rc = mprotect(f->map, GUARD_BYTES, PROT_NONE);
    ASSERT(rc == 0);
    ucontext_t *context = &f->own.context;
    rc = getcontext(context);
    ASSERT(rc == 0);
    context->uc_stack.ss_sp = f->map + GUARD_BYTES;
    context->uc_stack.ss_size = STACK_BYTES;
    context->uc_link = NULL;
    uintptr_t p = (uintptr_t)f;
    makecontext(context, (void (*)(void))(void *)fiber_main, 2, (unsigned)(p & UINT32_MAX),
                (unsigned)((uint64_t)p >> 32));
    /* Hide the stack's bounds from AddressSanitizer, which would otherwise clear the stack's shadow
     * memory on every context switch. That is very slow. */
    context->uc_stack = (stack_t){0};
#ifdef FIBER_TSAN
    f->tsan_own = __tsan_create_fiber(0);
#endif
    return f;
}

void sim_fiber_free(struct sim_fiber *f)
{
    ASSERT(!f->running);
    f->run = NULL;
    enter(f);
#ifdef FIBER_TSAN
    __tsan_destroy_fiber(f->tsan_own);
#endif
    munmap(f->map, GUARD_BYTES + STACK_BYTES);
    mem_free(f);
}

static bool run_fiber(struct sim_fiber *f)
{
    f->returned = false;
    enter(f);
    f->running = !f->returned;
    return f->returned;
}

bool sim_fiber_start(struct sim_fiber *f, void (*run)(void *arg), void *arg)
{
    ASSERT(!f->running && run != NULL);
    f->run = run;
    f->arg = arg;
    return run_fiber(f);
}

bool sim_fiber_resume(struct sim_fiber *f)
{
    ASSERT(f->running);
    return run_fiber(f);
}

void sim_fiber_suspend(struct sim_fiber *f)
{
    leave(f, false);
}
