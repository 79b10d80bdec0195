using System.Buffers.Binary;

namespace Torc.Protocols.Memcached;

/// <summary>
/// Reads requests of memcached's binary protocol from input that arrives in arbitrary pieces. Numbers are big-endian.
/// <code>
///  header   0x80 | opcode u8 | key length u16 | extras length u8 | data type u8 | reserved u16 | body length u32
///           | opaque u32 | CAS u64
///  body     extras | key | value
/// </code>
/// As in memcached, lengths that do not fit the opcode close the connection, because the framing is then in doubt.
/// </summary>
internal sealed class BinaryRequestReader(MemcachedRequest request)
{
    public const byte Magic = 0x80;

    private const int HeaderBytes = 24, TimeBytes = 4, StoreExtrasBytes = 8, ArithmeticExtrasBytes = 20;

    /// <summary>As the expiry time of an increment, this means that a missing item is not created.</summary>
    private const uint DoNotCreate = uint.MaxValue;

    /// <summary>The header, the extras and the key.</summary>
    private readonly byte[] _front = new byte[HeaderBytes + byte.MaxValue + MemcachedRequest.KeyBytesMax];
    private int _filled;
    private long _valueLeft;
    private Phase _phase;

    private enum Phase { Header, Key, Value, Closed }

    public bool IsBetweenRequests => _phase == Phase.Header && _filled == 0;

    private int KeyBytes => BinaryPrimitives.ReadUInt16BigEndian(_front.AsSpan(2));

    private ReadOnlySpan<byte> Extras => _front.AsSpan(HeaderBytes, _front[4]);

    /// <summary>Works like <see cref="MemcachedReader.TryRead"/>.</summary>
    public bool TryRead(ref ReadOnlySpan<byte> input, int valueBytesMax)
    {
        if (_phase == Phase.Closed)
            input = default;
        if (_phase == Phase.Header && TryFill(ref input, HeaderBytes))
        {
            ReadHeader();
            _phase = request.Verb == MemcachedVerb.Close ? Phase.Closed : Phase.Key;
            if (_phase == Phase.Closed)
                return true;
        }
        if (_phase == Phase.Key && TryFill(ref input, HeaderBytes + Extras.Length + KeyBytes))
        {
            request.TrySetKey(_front.AsSpan(HeaderBytes + Extras.Length, KeyBytes));
            ReadExtras(request.Binary.GetValueOrDefault().Command);
            if (_valueLeft > valueBytesMax && request.Verb == MemcachedVerb.Store)
                request.Verb = MemcachedVerb.StoreTooLarge;
            else if (_valueLeft > MemcachedRequest.LoginBytesMax && request.Verb == MemcachedVerb.Login)
                request.Refuse(MemcachedErrors.PasswordFormat);
            _phase = Phase.Value;
        }
        return _phase == Phase.Value && TryReadValue(ref input);
    }

    private bool TryFill(ref ReadOnlySpan<byte> input, int length)
    {
        int count = Math.Min(length - _filled, input.Length);
        input[..count].CopyTo(_front.AsSpan(_filled));
        input = input[count..];
        _filled += count;
        return _filled == length;
    }

    private bool TryReadValue(ref ReadOnlySpan<byte> input)
    {
        int count = (int)Math.Min(_valueLeft, input.Length);
        if (request.Verb is MemcachedVerb.Store or MemcachedVerb.Login)
            request.Value.Write(input[..count]);
        input = input[count..];
        _valueLeft -= count;
        if (_valueLeft > 0)
            return false;
        _phase = Phase.Header;
        _filled = 0;
        return true;
    }

    private void ReadHeader()
    {
        var call = new BinaryCall((BinaryOpcode)_front[1], BinaryPrimitives.ReadUInt32BigEndian(_front.AsSpan(12)));
        ulong cas = BinaryPrimitives.ReadUInt64BigEndian(_front.AsSpan(16));
        _valueLeft = (long)BinaryPrimitives.ReadUInt32BigEndian(_front.AsSpan(8)) - Extras.Length - KeyBytes;
        (MemcachedVerb verb, int extrasBytes) = Describe(call.Command);
        request.Clear();
        request.Binary = call;
        request.Verb = verb;
        request.Cas = cas == 0 ? null : cas;
        request.WantsCas = true;
        // The verb Count stands for increment and decrement.
        request.WantsValue = verb is MemcachedVerb.Get or MemcachedVerb.Count;
        bool isFramed = _front[0] == Magic && _valueLeft >= 0 && KeyBytes <= MemcachedRequest.KeyBytesMax;
        if (!isFramed || Extras.Length != extrasBytes || !HasBodyFor(verb))
        {
            request.Verb = MemcachedVerb.Close;
            request.Error = MemcachedErrors.BinaryFormat;
        }
    }

    private (MemcachedVerb Verb, int ExtrasBytes) Describe(BinaryOpcode command) => command switch
    {
        BinaryOpcode.Get or BinaryOpcode.GetKey => (MemcachedVerb.Get, 0),
        BinaryOpcode.GetAndTouch or BinaryOpcode.GetKeyAndTouch => (MemcachedVerb.Get, TimeBytes),
        BinaryOpcode.Touch => (MemcachedVerb.Touch, TimeBytes),
        BinaryOpcode.Set or BinaryOpcode.Add or BinaryOpcode.Replace => (MemcachedVerb.Store, StoreExtrasBytes),
        BinaryOpcode.Append or BinaryOpcode.Prepend => (MemcachedVerb.Store, 0),
        BinaryOpcode.Delete => (MemcachedVerb.Delete, 0),
        BinaryOpcode.Increment or BinaryOpcode.Decrement => (MemcachedVerb.Count, ArithmeticExtrasBytes),
        BinaryOpcode.Flush => (MemcachedVerb.FlushAll, Extras.IsEmpty ? 0 : TimeBytes),
        BinaryOpcode.Quit => (MemcachedVerb.Close, 0),
        BinaryOpcode.NoOperation => (MemcachedVerb.NoOperation, 0),
        BinaryOpcode.Version => (MemcachedVerb.Version, 0),
        BinaryOpcode.Verbosity => (MemcachedVerb.Verbosity, sizeof(uint)),
        BinaryOpcode.Stat => (MemcachedVerb.Stats, 0),
        BinaryOpcode.SaslMechanisms => (MemcachedVerb.LoginMechanisms, 0),
        BinaryOpcode.SaslStart or BinaryOpcode.SaslStep => (MemcachedVerb.Login, 0),
        _ => (MemcachedVerb.Refused, Extras.Length),
    };

    private bool HasBodyFor(MemcachedVerb verb) => verb switch
    {
        MemcachedVerb.Refused => true,
        MemcachedVerb.Store or MemcachedVerb.Login => KeyBytes > 0,
        MemcachedVerb.Get or MemcachedVerb.Touch or MemcachedVerb.Delete or MemcachedVerb.Count =>
            KeyBytes > 0 && _valueLeft == 0,
        MemcachedVerb.Stats => _valueLeft == 0,
        _ => KeyBytes == 0 && _valueLeft == 0,
    };

    private void ReadExtras(BinaryOpcode command)
    {
        uint? time = Extras.Length < TimeBytes ? null : BinaryPrimitives.ReadUInt32BigEndian(Extras[^TimeBytes..]);
        request.Mode = command switch
        {
            // With a CAS value, memcached treats an add like a set.
            BinaryOpcode.Add when request.Cas is null => MemcachedMode.Add,
            BinaryOpcode.Replace => MemcachedMode.Replace,
            BinaryOpcode.Append => MemcachedMode.Append,
            BinaryOpcode.Prepend => MemcachedMode.Prepend,
            BinaryOpcode.Increment => MemcachedMode.Increment,
            BinaryOpcode.Decrement => MemcachedMode.Decrement,
            _ => MemcachedMode.Set,
        };
        if (request.Verb == MemcachedVerb.Count)
        {
            request.Delta = BinaryPrimitives.ReadUInt64BigEndian(Extras);
            request.InitialValue = BinaryPrimitives.ReadUInt64BigEndian(Extras[sizeof(ulong)..]);
            request.CreateOnMissTtl = time == DoNotCreate ? null : time;
            return;
        }
        request.Ttl = time;
        if (Extras.Length == StoreExtrasBytes)
            request.Flags = BinaryPrimitives.ReadUInt32BigEndian(Extras);
        if (request.Verb == MemcachedVerb.FlushAll && time > 0)
            request.Refuse(MemcachedErrors.DelayedFlush);
    }
}
