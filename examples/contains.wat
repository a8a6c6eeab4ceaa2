;; A filter module (docs/filtering.md): `wasm:contains TEXT` wants the messages whose properties or body hold TEXT.
(module
  (memory (export "memory") 1)

  ;; The broker writes argument, properties and body from address 0 on.
  (func (export "room") (param $bytes i32) (result i32)
    (local $missing i32)
    (local.set $missing (i32.sub (i32.add (i32.shr_u (local.get $bytes) (i32.const 16)) (i32.const 1)) (memory.size)))
    (if (i32.gt_s (local.get $missing) (i32.const 0))
      (then (drop (memory.grow (local.get $missing)))))
    (i32.const 0))

  (func (export "matches") (param $argument i32) (param $properties i32) (param $body i32) (param $sys_flag i32) (result i32)
    (local $at i32) (local $last i32) (local $equal i32)
    ;; What a compressed body holds cannot be seen here: the consumer decides.
    (if (i32.and (local.get $sys_flag) (i32.const 1))
      (then (return (i32.const 1))))
    (local.set $at (local.get $argument))
    (local.set $last (i32.add (local.get $properties) (local.get $body)))
    (loop $compare
      (if (i32.eq (local.get $equal) (local.get $argument))
        (then (return (i32.const 1))))
      (if (i32.gt_u (local.get $at) (local.get $last))
        (then (return (i32.const 0))))
      (if (i32.eq (i32.load8_u (local.get $equal)) (i32.load8_u (i32.add (local.get $at) (local.get $equal))))
        (then (local.set $equal (i32.add (local.get $equal) (i32.const 1))))
        (else (local.set $equal (i32.const 0))
              (local.set $at (i32.add (local.get $at) (i32.const 1)))))
      (br $compare))
    (unreachable)))
