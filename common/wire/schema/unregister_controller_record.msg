metadata unregister_controller_record versions 0-0 flexible 0- key 29
  controller_id int32 0-
