namespace Torc.Scripts.Running;

/// <summary>Where the results of a call go.</summary>
/// <param name="StackIndex">The index of the first result on the caller's stack.</param>
/// <param name="ResultCount">The number of results wanted, or -1 for all.</param>
internal readonly record struct Destination(int StackIndex, int ResultCount, Delivery Delivery = Delivery.Values);

/// <summary>How the calling instruction uses a result.</summary>
internal enum Delivery : byte
{
    Values,

    /// <summary>The result of a comparison metamethod, which decides whether the instruction jumps.</summary>
    Condition,

    /// <summary>Like Condition, but the result is negated.</summary>
    NegatedCondition,

    /// <summary>The result of a <c>__concat</c> metamethod, after which the concatenation continues.</summary>
    Concatenation,
}

internal enum FrameKind : byte
{
    Lua,

    /// <summary>A <c>pcall</c>, which catches errors.</summary>
    Pcall,

    /// <summary>An <c>xpcall</c>, whose error handler is stored at the frame's base.</summary>
    Xpcall,

    /// <summary>An <c>xpcall</c> while its handler runs.</summary>
    XpcallHandler,
}

/// <summary>A frame on the Lua call stack.</summary>
internal struct Frame
{
    public LuaClosure? Closure;
    public Destination Destination;
    public int Base;
    public int NextInstruction;
    public int VarargCount; // the variable arguments are stored just below Base
    public FrameKind Kind;
}
