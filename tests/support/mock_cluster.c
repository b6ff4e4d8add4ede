/* Runs the mock cluster as a separate process, so that tests can count the requests it receives.
 *
 *   mock_cluster FILE [FIRST-PORT]
 *
 * Prints the address of the first broker and serves until SIGTERM. On SIGUSR1 it prints the request
 * count of each API, followed by "end". */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

#include "tests/console/mock/mock.h"

static void on_signal(uv_signal_t *handle, int number)
{
    if (number == SIGUSR1) {
        mock_print_counts(handle->data, stdout);
        printf("end\n");
        fflush(stdout);
    } else {
        uv_stop(handle->loop);
    }
}

static void close_handle(uv_handle_t *handle, void *unused)
{
    (void)unused;
    if (!uv_is_closing(handle)) {
        uv_close(handle, NULL);
    }
}

int main(int argc, char **argv)
{
    char bootstrap[MOCK_BOOTSTRAP_BYTES];
    struct err_text text;
    struct mock *m = NULL;
    uv_loop_t loop;
    uv_signal_t signals[2];
    static const int numbers[2] = {SIGUSR1, SIGTERM};
    uint16_t port = argc > 2 ? (uint16_t)strtoul(argv[2], NULL, 10) : 0;
    uv_loop_init(&loop);
    if (argc < 2 || mock_start(&loop, argv[1], port, &m, bootstrap, &text) != ERR_NONE) {
        fprintf(stderr, "mock_cluster: %s\n", argc < 2 ? "FILE is missing" : text.text);
        return 2;
    }
    for (int i = 0; i < 2; i++) {
        uv_signal_init(&loop, &signals[i]);
        signals[i].data = m;
        uv_signal_start(&signals[i], on_signal, numbers[i]);
    }
    printf("%s\n", bootstrap);
    fflush(stdout);
    uv_run(&loop, UV_RUN_DEFAULT);
    mock_free(m);
    uv_walk(&loop, close_handle, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop) == 0 ? 0 : 1;
}
