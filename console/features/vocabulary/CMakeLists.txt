feature()
