using System.Buffers;
using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>The pattern-matching functions of Lua's <c>string</c> library.</summary>
internal static class PatternLibrary
{
    private const int MatcherStepsPerCpuStep = 2;
    private const int PlainPrefixBytes = 256;
    private const int TwoWayBytesPerStep = 4;

    private static readonly SearchValues<byte> Specials = SearchValues.Create("^$*+?.([%-"u8);

    public static void Add(LibraryTable table, Prelude prelude) => table
        .Add("find", call => Find(call, isFind: true))
        .Add("match", call => Find(call, isFind: false))
        .Add("gmatch", FindAll)
        .Add("gfind", _ => throw new LuaError("'string.gfind' was renamed to 'string.gmatch'"))
        .Add("gsub", Replace, upvalue: prelude.Replace);

    public static bool IsAnchored(ReadOnlySpan<byte> pattern) => pattern.Length > 0 && pattern[0] == '^';

    /// <summary>
    /// A helper for the Lua implementation of gsub. It takes (text, pattern, from), and returns the next match's start,
    /// the position after its end, and its captures.
    /// </summary>
    public static int Scan(NativeCall call)
    {
        ReadOnlySpan<byte> text = call.Text(1).Bytes, pattern = call.Text(2).Bytes;
        var matcher = new PatternMatcher(text, pattern);
        int start = call.Integer(3) - 1, end = Search(call, ref matcher, ref start, text.Length, IsAnchored(pattern));
        if (end < 0)
            return 0;
        call.Push(start + 1);
        call.Push(end + 1);
        return PushCaptures(call, ref matcher, start, end, defaultsToMatch: true);
    }

    /// <summary>
    /// Finds the first match at or after <paramref name="start"/>. Returns its end, or -1 if there is none.
    /// </summary>
    private static int Search(NativeCall call, ref PatternMatcher matcher, ref int start, int length, bool isAnchored)
    {
        long stepsBefore = matcher.Steps; // gsub uses one matcher for all its searches
        try
        {
            for (; start <= length; start++)
            {
                int end = matcher.Match(start, isAnchored ? 1 : 0);
                if (end >= 0 || isAnchored)
                    return end;
            }
            return -1;
        }
        finally
        {
            call.ChargeCpuSteps((matcher.Steps - stepsBefore + 1) / MatcherStepsPerCpuStep);
        }
    }

    /// <summary>
    /// Returns the offset of a plain substring, or -1. .NET's search is fastest, but can take quadratic time in
    /// repetitive text, so for a long substring it only finds the first candidate.
    /// </summary>
    private static int FindPlain(NativeCall call, ReadOnlySpan<byte> text, ReadOnlySpan<byte> wanted)
    {
        if (wanted.Length <= PlainPrefixBytes)
            return text.IndexOf(wanted);
        int first = text.IndexOf(wanted[..PlainPrefixBytes]);
        if (first < 0 || text.Length - first < wanted.Length)
            return -1;
        text = text[first..];
        if (text.StartsWith(wanted))
            return first;
        int found = TwoWaySearch.IndexOf(text, wanted);
        call.ChargeCpuSteps(((found < 0 ? text.Length : found) + (long)wanted.Length) / TwoWayBytesPerStep);
        return found < 0 ? -1 : first + found;
    }

    private static int PushCaptures(NativeCall call, ref PatternMatcher matcher, int start, int end, bool defaultsToMatch)
    {
        int count = matcher.CaptureCount == 0 && defaultsToMatch ? 1 : matcher.CaptureCount;
        for (int index = 0; index < count; index++)
            call.Push(matcher.Capture(index, start, end, call.Heap));
        return call.Return();
    }

    private static int Find(NativeCall call, bool isFind)
    {
        ReadOnlySpan<byte> text = call.Text(1).Bytes, pattern = call.Text(2).Bytes;
        int start = call.Integer(3, 1);
        start = Math.Clamp(start < 0 ? text.Length + start : start - 1, 0, text.Length);
        if (isFind && (call[4].IsTrue || !pattern.ContainsAny(Specials)))
        {
            int found = FindPlain(call, text[start..], pattern);
            call.ChargeCpuSteps((found < 0 ? text.Length - start : found + pattern.Length) / 64);
            return found < 0 ? call.Return(LuaValue.Nil) : call.Return(start + found + 1, start + found + pattern.Length);
        }
        var matcher = new PatternMatcher(text, pattern);
        int end = Search(call, ref matcher, ref start, text.Length, IsAnchored(pattern));
        if (end < 0)
            return call.Return(LuaValue.Nil);
        if (isFind)
            call.Return(start + 1, end);
        return PushCaptures(call, ref matcher, start, end, defaultsToMatch: !isFind);
    }

    private static int FindAll(NativeCall call)
    {
        LuaString text = call.Text(1), pattern = call.Text(2);
        int from = 0;
        return call.Return(new NativeFunction(call.Heap, iteration =>
        {
            var matcher = new PatternMatcher(text.Bytes, pattern.Bytes);
            int start = from, end = Search(iteration, ref matcher, ref start, text.Length, isAnchored: false);
            if (end < 0)
                return 0;
            from = end == start ? end + 1 : end;
            return PushCaptures(iteration, ref matcher, start, end, defaultsToMatch: true);
        })
        { Upvalue = text });
    }

    /// <summary>
    /// Implements gsub for a string replacement. A function or table may run script code, so those cases are forwarded
    /// to the Lua implementation in <see cref="Prelude"/>.
    /// </summary>
    private static int Replace(NativeCall call)
    {
        LuaString text = call.Text(1), pattern = call.Text(2);
        LuaValue replacement = call[3];
        int limit = call.Integer(4, text.Length + 1);
        if (replacement.Object is LuaFunction or LuaTable)
            return NativeFunction.ForwardToLua;
        if (call.TextOrNull(3) is not { } template)
            throw call.ArgumentError(3, "string/function/table expected");
        using var result = new TextBuilder(call.Heap);
        var matcher = new PatternMatcher(text.Bytes, pattern.Bytes);
        bool isAnchored = IsAnchored(pattern.Bytes);
        int at = 0, count = 0;
        while (count < limit)
        {
            int start = at, end = Search(call, ref matcher, ref start, text.Length, isAnchored);
            if (end < 0)
                break;
            count++;
            result.Write(text.Bytes[at..start]);
            Expand(template.Bytes, ref matcher, start, end, result, call.Heap);
            at = end;
            if (end == start && start < text.Length)
                result.WriteByte(text.Bytes[at++]);
            else if (end == start)
                at++;
            if (at > text.Length || isAnchored)
                break;
        }
        if (at < text.Length)
            result.Write(text.Bytes[at..]);
        return call.Return(call.Heap.NewString(result.Written), count);
    }

    private static void Expand(ReadOnlySpan<byte> template, ref PatternMatcher matcher, int start, int end, TextBuilder to, Heap heap)
    {
        for (int at = 0; at < template.Length; at++)
        {
            if (template[at] != '%')
            {
                to.WriteByte(template[at]);
                continue;
            }
            byte next = ++at < template.Length ? template[at] : (byte)0;
            if (!char.IsAsciiDigit((char)next))
            {
                to.WriteByte(next);
                continue;
            }
            LuaValue capture = next == '0' ? heap.NewString(matcher.TextOf(start, end)) : matcher.Capture(next - '1', start, end, heap);
            to.Write((capture.Text ?? NumberText.ToText(capture.Number, heap)).Bytes);
        }
    }
}
