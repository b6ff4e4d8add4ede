/* Starts threads that receive only fatal signals, because the others belong to the event loop. */
#pragma once

#include <pthread.h>

/* Has the arguments and the result of pthread_create(). */
int thread_start(pthread_t *thread, const pthread_attr_t *attr, void *(*run)(void *arg), void *arg);
