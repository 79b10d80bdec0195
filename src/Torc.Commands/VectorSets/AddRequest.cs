using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.VectorSets;

/// <summary>The arguments of VADD.</summary>
internal sealed class AddRequest
{
    private float[] _vector = [];
    private Quantization _quantization = Quantization.Int8;
    private int _reduced, _m = VectorShape.MDefault, _ef = 200;

    public int NameAt { get; private set; }

    /// <summary>The position of the value of SETATTR, or 0.</summary>
    public int AttributesAt { get; private set; }

    public int Ef => _ef;

    /// <summary>The shape of the set that this request would create.</summary>
    public VectorShape Shape => _reduced == 0
        ? new(_quantization, _m, _vector.Length, InputDimensions: 0)
        : new(_quantization, _m, _reduced, _vector.Length);

    /// <summary>Returns an error message, or null on success.</summary>
    public string? Parse(CommandBuffer arguments)
    {
        int at = 2;
        if (arguments[at].Is("REDUCE"u8))
        {
            if (!VectorArgument.TryNumber(arguments[at + 1], 1, VectorShape.DimensionsMax, out _reduced))
                return VectorArgument.InvalidError;
            at += 2;
        }
        if (VectorArgument.Parse(arguments, ref at) is not { } vector || _reduced > vector.Length)
            return VectorArgument.InvalidError;
        if (at == arguments.Count)
            return VectorReads.ArityError("VADD");
        _vector = vector;
        NameAt = at;
        string? error = null;
        while (error is null && ++at < arguments.Count)
            error = ParseOption(arguments, ref at);
        return error;
    }

    /// <summary>Returns the error for a request that does not fit an existing set, or null.</summary>
    public string? MismatchWith(VectorShape shape)
    {
        bool isProjected = shape.InputDimensions != 0;
        if (shape.Quantization != _quantization)
            return "ERR asked quantization mismatch with existing vector set";
        if (shape.M != _m)
            return "ERR asked M value mismatch with existing vector set";
        if (shape.Dimensions != (isProjected ? _reduced : _vector.Length))
            return VectorArgument.DimensionError(_vector.Length, shape);
        if (!isProjected)
            return _reduced == 0 ? null : "ERR cannot add projection to existing set without projection";
        return shape.InputDimensions == _vector.Length ? null : VectorArgument.ProjectionError(_vector.Length, shape);
    }

    public byte[] ToPoint() => VectorPoint.Encode(Shape, _reduced == 0 ? _vector : Projection.Apply(_vector, _reduced));

    private string? ParseOption(CommandBuffer arguments, ref int at)
    {
        ReadOnlySpan<byte> option = arguments[at];
        bool hasValue = at + 1 < arguments.Count;
        if (option.Is("EF"u8) && hasValue)
            return VectorArgument.TryEf(arguments[++at], out _ef) ? null : VectorArgument.InvalidEfError;
        if (option.Is("M"u8) && hasValue)
        {
            bool isValid = VectorArgument.TryNumber(arguments[++at], VectorShape.MMin, VectorShape.MMax, out _m);
            return isValid ? null : "ERR invalid M";
        }
        if (option.Is("SETATTR"u8) && hasValue)
            AttributesAt = ++at;
        else if (option.Is("NOQUANT"u8))
            _quantization = Quantization.None;
        else if (option.Is("Q8"u8))
            _quantization = Quantization.Int8;
        else if (option.Is("BIN"u8))
            _quantization = Quantization.Binary;
        else if (!option.Is("CAS"u8)) // CAS only selects one of Redis's threads
            return "ERR invalid option after element";
        return null;
    }
}
