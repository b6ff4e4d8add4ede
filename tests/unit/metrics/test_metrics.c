/* Histograms, the text format and the health check. */
#include <dependencies.h>
#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "broker/os/metrics_endpoint.h"

#include "broker/os/os.h"
#include "tests/support/test_main.h"

static void test_bounds_are_inclusive(void **state)
{
    (void)state;
    for (int i = 0; i < HISTOGRAM_BOUNDS; i++) {
        struct histogram histogram = {0};
        histogram_record(&histogram, histogram_bounds_us[i]);
        histogram_record(&histogram, histogram_bounds_us[i] + 1);
        assert_int_equal(histogram.buckets[i], 1);
        assert_int_equal(histogram.buckets[i + 1], 1);
    }
}

static void test_quantiles_forget_old_values(void **state)
{
    (void)state;
    struct histogram all = {0};
    struct histogram_window window = {0};
    for (int us = 1; us <= 10000; us++) {
        histogram_record(&all, us);
    }
    struct histogram recent = histogram_recent(&window, &all, 60000);
    assert_in_range((int)histogram_quantile_us(&recent, 0.99), 9899, 9901);
    histogram_record(&all, 20);
    recent = histogram_recent(&window, &all, 119999);
    assert_in_range((int)histogram_quantile_us(&recent, 0.5), 4999, 5001);
    recent = histogram_recent(&window, &all, 120000);
    assert_in_range((int)histogram_quantile_us(&recent, 0.99), 15, 20);
    recent = histogram_recent(&window, &all, 180000);
    assert_int_equal((int)histogram_quantile_us(&recent, 0.99), 0);
}

/* Source: the Prometheus text format 0.0.4. */
static void test_long_labels_are_shortened_and_stay_distinct(void **state)
{
    (void)state;
    struct samples samples = {0};
    struct bytes text = {0};
    for (int i = 0; i < 2; i++) {
        const char *id = arena_printf(&samples.arena, "%1000d", i);
        samples_add(&samples, METRIC_GROUP_MEMBERS,
                    samples_label(&samples, NULL, "consumergroup", id), 1);
    }
    samples_render(&samples, &(struct samples_cursor){0}, &text, SIZE_MAX);
    bytes_append(&text, "", 1);
    const char *first = strstr((const char *)text.data, "=\" ") + 2;
    const char *second = strstr(first, "=\" ") + 2;
    assert_int_equal(strcspn(first, "\""), 255);
    assert_memory_not_equal(first, second, 255);
    bytes_free(&text);
    arena_free(&samples.arena);
}

static void test_maximum_forgets_old_values(void **state)
{
    (void)state;
    struct timing timing = {0};
    timing_record(&timing, 900);
    assert_int_equal(timing_recent(&timing, 60000).max_us, 900);
    timing_record(&timing, 30);
    timing_record(&timing, -5);
    assert_int_equal(timing_recent(&timing, 119999).max_us, 900);
    struct recent_timing recent = timing_recent(&timing, 120000);
    assert_int_equal(recent.max_us, 30);
    assert_int_equal((int64_t)recent.mean_us, 15);
    assert_int_equal(timing_recent(&timing, 180000).max_us, 0);
}

static void test_text_format(void **state)
{
    (void)state;
    static const char *const expected[] = {"kafka_consumergroup_lag{consumergroup=\"a\\\"\\\\???~",
                                           "\",topic=\"t\",partition=\"0\"} 9007199254740991\n",
                                           "# TYPE kafka_server_raft_metrics_current_leader "
                                           "gauge\nkafka_server_raft_metrics_current_leader -1\n",
                                           "_bucket{le=\"0.001\"} 0\n",
                                           "_bucket{le=\"0.0025\"} 1\n",
                                           "_bucket{le=\"+Inf\"} 1\n",
                                           "_seconds_sum 0.0012\n",
                                           "_seconds_count 1\n"};
    struct samples samples = {0};
    struct histogram histogram = {0};
    histogram_record(&histogram, 1200);
    const struct labels *group = samples_label(&samples, NULL, "consumergroup", "a\"\\\n\x1b\xff");
    samples_add_partition(&samples, METRIC_GROUP_LAG, samples_label(&samples, group, "topic", "t"),
                          0, (INT64_C(1) << 53) - 1);
    samples_add(&samples, METRIC_QUORUM_LEADER, NULL, -1);
    samples_add_histogram(&samples, METRIC_FSYNC_DURATION, NULL, &histogram);
    struct bytes text = {0};
    for (struct samples_cursor cursor = {0}; cursor.metric < METRICS;) {
        samples_render(&samples, &cursor, &text, text.size + 1);
    }
    for (size_t i = 0; i < sizeof expected / sizeof expected[0]; i++) {
        assert_non_null(memmem(text.data, text.size, expected[i], strlen(expected[i])));
    }
    bytes_free(&text);
    arena_free(&samples.arena);
}

#if HAVE_MICROHTTPD
static void assert_reports_stall(uint16_t port, const char *path)
{
    struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    char response[1024] = "";
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&address, sizeof address), 0);
    dprintf(fd, "GET %s HTTP/1.0\r\n\r\n", path);
    assert_true(recv(fd, response, sizeof response - 1, MSG_WAITALL) > 0);
    close(fd);
    assert_non_null(strstr(response, " 503 "));
    assert_non_null(strstr(response, "the event loop is not responding"));
}

static enum metrics_access admit_all(void *ctx, const struct metrics_client *client,
                                     struct metrics_scraper *scraper UNUSED)
{
    (void)ctx;
    (void)client;
    return METRICS_ALLOWED;
}

/* The event loop never runs, so the first request waits until the stall limit has passed. */
static void test_stuck_event_loop(void **state)
{
    (void)state;
    struct logger logger = os_logger(LOGGER_ERROR);
    struct err_text text;
    struct os *os = os_open(&logger, &text);
    struct metrics_endpoint_config config = {
        .host = "127.0.0.1", .port = 11000, .stall_limit_ms = 200, .admit = admit_all};
    struct metrics_endpoint *endpoint;
    while (metrics_endpoint_open(os, &config, &endpoint, &text) != ERR_NONE) {
        assert_true(++config.port < 12000);
    }
    assert_reports_stall(config.port, "/metrics");
    assert_reports_stall(config.port, "/healthz");
    assert_reports_stall(config.port, "/readyz");
    metrics_endpoint_close(endpoint);
    os_free(os);
}
#endif

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bounds_are_inclusive),
        cmocka_unit_test(test_quantiles_forget_old_values),
        cmocka_unit_test(test_maximum_forgets_old_values),
        cmocka_unit_test(test_text_format),
        cmocka_unit_test(test_long_labels_are_shortened_and_stay_distinct),
#if HAVE_MICROHTTPD
        cmocka_unit_test(test_stuck_event_loop),
#endif
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
