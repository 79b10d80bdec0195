using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Scripts.Replies;
using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts;

/// <summary>What a run tells its client in the end: the value that the script returned, or its error with the place.</summary>
internal sealed class RunReply : IDisposable
{
    private const int KeptBytesMax = 16 * 1024;

    private readonly LuaState _state;
    private readonly ByteWriter _bytes = new();
    private readonly ReplyWriter _writer;
    private string _name = "";

    public RunReply(LuaState state)
    {
        _state = state;
        _writer = new ReplyWriter(_bytes, state.Heap);
    }

    public ReadOnlySpan<byte> Written => _bytes.Written;

    /// <summary>The last reply that was written reports the memory limit.</summary>
    public bool IsOutOfMemory { get; private set; }

    /// <summary>Forgets the last reply. <paramref name="name"/> is what errors call the script.</summary>
    public void Reset(string name, RespProtocol protocol)
    {
        _name = name;
        _writer.Protocol = protocol;
        _bytes.ClearAndKeep(KeptBytesMax);
    }

    /// <summary>Writes the result; false when it is an error of the run.</summary>
    public bool Write(bool isSuccess, ScriptLimits limits)
    {
        _bytes.Clear();
        IsOutOfMemory = false;
        if (isSuccess)
        {
            try
            {
                _writer.ScriptProtocol = _state.Protocol;
                _writer.Write(_state.Result);
                return true;
            }
            catch (LuaError error)
            {
                _bytes.Clear();
                _state.Result = error.Value;
                _state.ErrorPlace = null;
            }
        }
        string place = _state.ErrorPlace is null ? "" : $" script: {_name}, on {_state.ErrorPlace}.";
        IsOutOfMemory = ReferenceEquals(_state.Result.Text, LuaError.OutOfMemoryText);
        string message = IsOutOfMemory ? $"ERR {limits.MemoryError}" : MessageOf(_state.Result);
        _bytes.Error(System.Text.Encoding.Latin1.GetBytes(message + place));
        return false;
    }

    public void Dispose() => _bytes.Dispose();

    /// <summary>The text of an error value, with its code.</summary>
    public string MessageOf(in LuaValue error)
    {
        if (error.Table is { } table)
            return table[ReplyNames.Err].Text?.ToString() ?? "ERR unknown error";
        return $"ERR {NativeCall.Describe(error, _state.Heap)}";
    }
}
