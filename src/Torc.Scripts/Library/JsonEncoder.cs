using System.Runtime.CompilerServices;
using System.Text;
using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>
/// Encodes a Lua value as JSON. A table whose keys are all positive integers becomes an array. Other tables, including
/// empty ones, become objects.
/// </summary>
internal sealed class JsonEncoder(NativeCall call, JsonOptions options) : IDisposable
{
    private readonly TextBuilder _to = new(call.Heap);
    /// <summary>Lets a table that occurs again be copied from its earlier output.</summary>
    private WrittenTables _tables = new(options.EncodeDepthMax);

    public ReadOnlySpan<byte> Written => _to.Written;

    public void Dispose() => _to.Dispose();

    public void Write(in LuaValue value, int depth)
    {
        switch (value.Object)
        {
            case null or LuaUserdata:
                _to.Write("null"u8);
                break;
            case LuaString text:
                WriteText(text.Bytes);
                break;
            case LuaTable table:
                WriteTable(table, depth + 1);
                break;
            default:
                if (value.IsNumber)
                    WriteNumber(value.Number);
                else if (value.IsBoolean)
                    _to.Write(value.IsTrue ? "true"u8 : "false"u8);
                else
                    throw Error(value.TypeName, "type not supported");
                break;
        }
    }

    private static LuaError Error(string what, string problem) => new($"Cannot serialise {what}: {problem}");

    private void WriteTable(LuaTable table, int depth)
    {
        if (depth > options.EncodeDepthMax || !RuntimeHelpers.TryEnsureSufficientExecutionStack())
            throw new LuaError($"Cannot serialise, excessive nesting ({depth})");
        if (_tables.TryFind(table, depth - 1, out Range bytes))
        {
            _to.AppendCopyOf(bytes);
            return;
        }
        if (_tables.IsOverBudget)
            throw new LuaError($"Cannot serialise, excessive nesting ({options.EncodeDepthMax + 1L})");
        var opened = _tables.Open(table, depth - 1, _to.Length);
        call.ChargeCpuSteps(1 + table.ArrayPart.Length / 4 + table.HashPart.Length / 2);
        bool isMarked = JsonArrayMark.IsSetOn(table);
        int length = isMarked ? table.Length() : ArrayLength(table);
        if (isMarked || length > 0)
            WriteArray(table, length, depth);
        else
            WriteObject(table, depth);
        _tables.Close(table, depth - 1, opened, _to.Length);
    }

    /// <summary>Returns the table's highest index, or -1 if it must be encoded as an object.</summary>
    private int ArrayLength(LuaTable table)
    {
        int last = 0, count = 0;
        for (LuaValue key = default; table.Next(key, out key, out _); count++)
        {
            if (!key.IsNumber || key.Number < 1 || Math.Floor(key.Number) != key.Number)
                return -1;
            // As in Redis, keys that do not fit in 32 bits are ignored.
            last = Math.Max(last, LuaArithmetic.ToInt32(key.Number));
        }
        bool isSparse = options.SparseRatio > 0 && last > count * (double)options.SparseRatio && last > options.NeverSparseUpTo;
        if (isSparse && options.SparseAsObject == JsonOptions.Off)
            throw Error("table", "excessively sparse array");
        return isSparse ? -1 : last;
    }

    private void WriteArray(LuaTable table, int length, int depth)
    {
        _to.WriteByte((byte)'[');
        for (int index = 1; index <= length; index++)
        {
            if (index > 1)
                _to.WriteByte((byte)',');
            Write(table[index], depth);
        }
        _to.WriteByte((byte)']');
    }

    private void WriteObject(LuaTable table, int depth)
    {
        _to.WriteByte((byte)'{');
        bool isFirst = true;
        for (LuaValue key = default; table.Next(key, out key, out LuaValue value); isFirst = false)
        {
            if (!isFirst)
                _to.WriteByte((byte)',');
            if (key.Object is LuaString name)
            {
                WriteText(name.Bytes);
            }
            else if (key.IsNumber)
            {
                _to.WriteByte((byte)'"');
                WriteNumber(key.Number);
                _to.WriteByte((byte)'"');
            }
            else
            {
                throw Error(key.TypeName, "table key must be a number or string");
            }
            _to.WriteByte((byte)':');
            Write(value, depth);
        }
        _to.WriteByte((byte)'}');
    }

    private void WriteNumber(double value)
    {
        if (!double.IsFinite(value))
        {
            if (options.EncodeInvalidNumbers == JsonOptions.Off)
                throw Error("number", "must not be NaN or Inf");
            _to.Write(options.EncodeInvalidNumbers == JsonOptions.Null ? "null"u8 : double.IsNaN(value) ? "nan"u8 : value > 0 ? "inf"u8 : "-inf"u8);
        }
        else if (options.Precision == 14)
        {
            // This is Lua's default format, %.14g, which needs at most 40 bytes.
            _to.Advance(NumberText.Format(value, _to.GetSpan(40)));
        }
        else
        {
            _to.Write(Encoding.ASCII.GetBytes(NumberText.FormatGeneral(value, options.Precision, keepsZeros: false)));
        }
    }

    private void WriteText(ReadOnlySpan<byte> text)
    {
        _to.WriteByte((byte)'"');
        foreach (byte letter in text)
        {
            int escaped = "\b\t\n\f\r\"\\/"u8.IndexOf(letter);
            if (escaped >= 0)
            {
                _to.WriteByte((byte)'\\');
                _to.WriteByte("btnfr\"\\/"u8[escaped]);
            }
            else if (letter is < 32 or 127)
            {
                _to.Write("\\u00"u8);
                _to.Write([Hex(letter >> 4), Hex(letter & 15)]);
            }
            else
            {
                _to.WriteByte(letter);
            }
        }
        _to.WriteByte((byte)'"');
    }

    private static byte Hex(int digit) => "0123456789abcdef"u8[digit];
}
