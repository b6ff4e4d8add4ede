add_library(simenv STATIC
  sim.c sim_disk.c sim_coroutine.c sim_files.c sim_inode.c sim_job_queues.c sim_tcp_connection.c sim_net.c
  sim_object_store.c sim_page_cache.c sim_writeback.c)
target_link_libraries(simenv PUBLIC barnabas_flags env wire test_rng)
