return redis.call('set', KEYS[1], 'v')
---
return redis.call('get', KEYS[1])
---
return redis.call('get', 'nokey')
---
return {redis.call('get', 'nokey') == false, type(redis.call('set', 'x', 1)), redis.call('set', 'x', 1).ok}
---
return redis.call('incr', KEYS[1])
---
return redis.pcall('incr', KEYS[1])
---
local r = redis.pcall('incr', KEYS[1]) return r.err
---
local r = redis.pcall('incr', KEYS[1]) local t = {} for k, v in pairs(r) do t[#t + 1] = k .. tostring(v) end table.sort(t) return t
---
return {pcall(redis.call, 'incr', KEYS[1])}
---
local ok, e = pcall(redis.call, 'incr', KEYS[1]) return {ok, type(e), e}
---
local ok, e = pcall(function() return redis.call('incr', KEYS[1]) end) return {ok, type(e), e}
---
redis.call('set', KEYS[2], 10) return redis.call('incrby', KEYS[2], 5)
---
redis.call('set', 'n', 3.0) return redis.call('get', 'n')
---
redis.call('set', 'n', 1e20) return redis.call('get', 'n')
---
return redis.call()
---
return redis.call('nocommand')
---
return redis.pcall('nocommand')
---
return redis.call('get')
---
return redis.call('set', 'a')
---
return redis.call('set', 'a', {})
---
return redis.call('set', 'a', true)
---
return redis.call('set', nil, 'a')
---
return redis.call(5)
---
return redis.call({})
---
return redis.call('eval', 'return 1', 0)
---
return redis.call('ping')
---
return redis.call('PiNg', 'hello')
---
return redis.call('echo', 'x')
---
return redis.call('dbsize')
---
return redis.call('exists', KEYS[1], KEYS[1], 'no')
---
return redis.call('mget', KEYS[1], 'nokey', KEYS[2])
---
return redis.call('del', KEYS[1], KEYS[2])
---
return redis.call('type', 'n')
---
return redis.call('set', 'x', 1, 'nx')
---
return redis.call('set', 'x', 1, 'nx') == false
---
return redis.call('set', 'x', 1, 'ex', 100, 'get')
---
return redis.call('ttl', 'x')
---
redis.call('set', 'side', 'effect') error('after write')
---
return redis.call('get', 'side')
---
redis.call('set', 'side2', 'effect') return redis.call('incr', 'side2')
---
return redis.call('get', 'side2')
---
return redis.status_reply('FINE')
---
return redis.error_reply('MY error')
---
return redis.error_reply('plain')
---
return redis.error_reply('-DASH error')
---
return redis.error_reply('')
---
return redis.error_reply()
---
return redis.error_reply(5)
---
return redis.status_reply()
---
return redis.error_reply('with\r\nnewline')
---
return redis.status_reply('with\r\nnewline')
---
return {ok = 'fine'}
---
return {err = 'bad'}
---
return {err = 'BAD thing'}
---
return {ok = 5}
---
return {err = 5, 1, 2}
---
return {redis.error_reply('x'), 1}
---
return redis.sha1hex('')
---
return redis.sha1hex('hello')
---
return redis.sha1hex(5)
---
return redis.sha1hex()
---
return redis.sha1hex('a', 'b')
---
return redis.sha1hex({})
---
redis.log(redis.LOG_DEBUG, 'x')
---
redis.log('x')
---
redis.log('x', 'y')
---
redis.log(10, 'x')
---
redis.log(redis.LOG_WARNING)
---
return {redis.LOG_DEBUG, redis.LOG_VERBOSE, redis.LOG_NOTICE, redis.LOG_WARNING, redis.REPL_ALL, redis.REPL_NONE, redis.REPL_AOF, redis.REPL_SLAVE, redis.REPL_REPLICA}
---
return {redis.set_repl(redis.REPL_ALL)}
---
redis.set_repl()
---
redis.set_repl(100)
---
return redis.replicate_commands()
---
return redis.breakpoint()
---
return redis.acl_check_cmd('set', 'x', 'y')
---
return redis.acl_check_cmd('nosuch')
---
return redis.acl_check_cmd()
---
redis.setresp(3) return redis.call('get', 'nokey') == nil
---
redis.setresp(3) return true
---
redis.setresp(3) return {false, true, 1.5}
---
redis.setresp(2) return {true}
---
redis.setresp(4)
---
redis.setresp()
---
redis.setresp(3) return {double = 1.5}
---
return {double = 3}
---
return {big_number = '123456789012345678901234567890'}
---
return {verbatim_string = {format = 'txt', string = 'hello'}}
---
return {map = {a = 1}}
---
return {set = {a = true}}
---
return {map = {1, 2, 3}}
---
local t = {} for i = 1, 100 do t = {t} end return t
---
return {1, {2, {3, {4}}}, 'x'}
---
return function() end
---
return {function() end, 1}
---
return coroutine.create(function() end)
---
return redis.debug('x')
---
return type(redis.REDIS_VERSION) .. type(redis.REDIS_VERSION_NUM)
---
return redis.nosuch
---
redis.nosuch()
---
return redis.call('time')[1] ~= nil
---
return #redis.call('keys', '*') > 0
---
return redis.call('scan', 0, 'match', 'nothing*', 'count', 1000)
---
return redis.call('mset', 'a', 1, 'b')
---
return {redis.call('mset', 'a', 1, 'b', 2), redis.call('mget', 'a', 'b')}
---
return redis.call('flushall')
---
return redis.call('dbsize')
---
local t = {} for i = 1, 50 do t[#t + 1] = 'k' .. i t[#t + 1] = i end redis.call('mset', unpack(t)) return redis.call('dbsize')
---
return redis.call('set', KEYS[1], string.rep('x', 100000)).ok .. #redis.call('get', KEYS[1])
---
return string.rep('x', 100000)
---
return redis.call('append', 'bin', '\0\1\255') .. redis.call('get', 'bin')
---
redis.pcall('set') return 'went on'
---
if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) else return 0 end
---
local current = redis.call('incr', 'limit') if tonumber(current) == 1 then redis.call('expire', 'limit', ARGV[2]) end return current
---
#!lua
return 1
---
#!lua flags=no-writes
return redis.call('set', 'a', 'b')
---
#!lua flags=no-writes
return redis.call('get', 'a')
---
#!lua flags=nonsense
return 1
---
#!python
return 1
---
#!lua name=x
return 1
---
#!lua
---
#!lua flags=no-writes,allow-oom
error('line two')
