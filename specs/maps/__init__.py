"""Built-in trace mappings, for `upheld spec trace LOG --map upheld.specs.maps.NAME`."""
